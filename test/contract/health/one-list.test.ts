/** `plan`, a waiting run, `status`, `doctor`, `watch` and the web view name the same cause for every fault of the simulator. */
import { expect, test } from 'vitest';
import type { Cause } from '../../../src/health/diagnose.ts';
import type { CallFault, MachineFault } from '../../../src/sim/faults.ts';
import { watchedFleet } from '../../support/watched-fleet.ts';
import { deleteObject } from '../../../src/sim/cluster/written-objects.ts';
import { RULES } from '../../../src/health/rules/all.ts';

type Fleet = Awaited<ReturnType<typeof watchedFleet>>;

interface Row {
  /** Changes the file before the cluster is created. */
  readonly file?: (text: string) => string;
  make(fleet: Fleet): unknown;
  /** The first cause. Absent for a fault that does a running cluster no harm: then no view may raise an alarm. */
  readonly cause?: string;
  /** The exit code of `status`, if that is not 3 for a cause. */
  readonly exit?: number;
  readonly alert?: string;
}

const PLANE = 'node-1';
const WORKER = 'node-3';
const POD_VOLUME = '/var/lib/kubelet/pods/1/volumes/kubernetes.io~csi/pvc-1/mount';
const RESTART = { kind: 'restart' } as const;
const on =
  (node: string, ...faults: readonly MachineFault[]) =>
  (fleet: Fleet) =>
    faults.forEach((fault) => fleet.simulation('home').fault(node, fault));
const calls = (fault: CallFault, method?: string) => (fleet: Fleet) =>
  fleet.simulation('home').faults.add({ machine: WORKER, fault, ...(method && { method }) });
const edit = (change: (text: string) => string) => (fleet: Fleet) =>
  fleet.write('clusters/home.yaml', change(fleet.texts['home'] ?? ''));
const etcdAt = (share: number) =>
  on(PLANE, { kind: 'etcd-size', fileBytes: Math.round(share * 2 ** 31), usedBytes: 9e8 });
const reinstalled = (node: string, fault: MachineFault) => (fleet: Fleet) => {
  on(node, fault, { kind: 'boot-entry', entry: 'reset' })(fleet);
  return run(fleet, 'apply --yes');
};

async function run(fleet: Fleet, words: string) {
  const lines: string[] = [];
  const exit = await fleet.start(`${words} --file clusters/home.yaml`, { onLine: (line) => lines.push(line) }).ended();
  return { exit, text: lines.join('\n') };
}

/** The types fail for a new kind of fault without a row. */
const MACHINE_FAULTS: Record<MachineFault['kind'], Row> = {
  dead: { make: on(WORKER, { kind: 'dead' }), cause: 'node-down', alert: 'NodeDown' },
  silent: { make: on(WORKER, { kind: 'silent' }), cause: 'talos-api-unusable', alert: 'NodeDown' },
  heal: { make: on(WORKER, { kind: 'silent' }, { kind: 'heal' }) },
  restart: { make: on(PLANE, RESTART) },
  'wrong-certificate': { make: on(WORKER, { kind: 'wrong-certificate' }), cause: 'other-cluster', alert: 'NodeDown' },
  'clock-skew': {
    make: on(WORKER, { kind: 'clock-skew', ms: 400 * 86_400_000 }),
    cause: 'talos-api-unusable',
    alert: 'NodeDown',
  },
  'disk-missing': {
    make: on(WORKER, { kind: 'disk-missing', disk: 'sda' }, RESTART),
    cause: 'volume-without-disk',
    alert: 'CheckFailed',
  },
  'install-fails': { make: on(WORKER, { kind: 'install-fails', message: 'no space' }) },
  'boot-fails': {
    make: on(WORKER, { kind: 'boot-fails', talos: 'v1.14.1', message: 'read-only file system' }, RESTART),
    cause: 'boot-stuck',
    alert: 'NodeNotReady',
  },
  'boot-entry': {
    make: on(WORKER, { kind: 'boot-entry', entry: 'reset-maintenance' }),
    cause: 'in-maintenance',
    alert: 'NodeDown',
  },
  recreate: {
    file: (text) => text.replaceAll('metal', 'container').replaceAll(/, install: .*? } }/g, ''),
    make: on(WORKER, { kind: 'recreate', wipe: [] }),
    cause: 'node-down',
    alert: 'NodeDown',
  },
  'etcd-corrupt': { make: on(PLANE, { kind: 'etcd-corrupt' }), cause: 'etcd-corrupt', alert: 'CheckFailed' },
  'etcd-size': { make: etcdAt(0.97), cause: 'etcd-nearly-full', alert: 'EtcdNearlyFull' },
  'time-server-silent': {
    make: on(PLANE, { kind: 'time-server-silent', server: 'time.cloudflare.com' }, RESTART),
    cause: 'time-not-synced',
    alert: 'CheckFailed',
  },
  'keys-unavailable': {
    file: (text) =>
      `${text}volumes: { EPHEMERAL: { maxSize: 40GB }, vault: { disk: system, size: 1GB, encryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } } }\n`,
    make: on(WORKER, { kind: 'keys-unavailable' }, RESTART),
    cause: 'volume-locked',
    alert: 'CheckFailed',
  },
  'kernel-log': {
    make: on(
      WORKER,
      { kind: 'kernel-log', line: 'i915 0000:00:02.0: Direct firmware load for i915/x.bin failed with error -2' },
      RESTART,
    ),
    cause: 'check-waits',
    exit: 0,
  },
  pressure: {
    make: on(WORKER, { kind: 'pressure', resource: 'io', percent: 95 }),
    cause: 'node-under-pressure',
    exit: 0,
    alert: 'NodeUnderPressure',
  },
  mount: {
    make: on(WORKER, { kind: 'mount', source: '/dev/sdb1', path: POD_VOLUME, sizeBytes: 1e9, usedBytes: 1e9 }),
    cause: 'volume-filling',
    exit: 0,
    alert: 'VolumeFilling',
  },
  // This Talos does not report SMART.
  'smart-fails': { make: on(WORKER, { kind: 'smart-fails', disk: 'sda', message: 'worn out' }) },
  images: {
    make: on(WORKER, { kind: 'images', pulling: { image: 'a.test/b:1', sizeBytes: 1e13 } }),
    cause: 'disk-full',
    alert: 'CheckFailed',
  },
  'image-missing': {
    make: reinstalled(PLANE, { kind: 'image-missing', image: 'registry.k8s.io/etcd' }),
    cause: 'registry-unreachable',
    alert: 'CheckFailed',
  },
  file: { make: on(WORKER, { kind: 'file', path: '/var/lib/x' }) },
  moved: {
    make: on(WORKER, { kind: 'moved', subnet: '10.99.0.0/24', gateway: '10.99.0.1' }),
    cause: 'node-down',
    alert: 'NodeDown',
  },
  address: { make: on(WORKER, { kind: 'address', ip: '10.20.0.240', atOnce: true }) },
  'disk-names-swap': { make: on(WORKER, { kind: 'disk-names-swap' }, RESTART) },
  'config-ignored': { make: on(WORKER, { kind: 'config-ignored' }) },
  'zero-offsets': { make: on(WORKER, { kind: 'zero-offsets' }) },
};

const CALL_FAULTS: Record<CallFault['kind'], Row> = {
  slow: { make: calls({ kind: 'slow', ms: 4_000 }) },
  silent: { make: calls({ kind: 'silent' }), cause: 'talos-api-unusable', alert: 'NodeDown' },
  'reply-held': { make: calls({ kind: 'reply-held' }), cause: 'talos-api-unusable', alert: 'NodeDown' },
  'reply-lost': { make: calls({ kind: 'reply-lost' }), cause: 'talos-api-unusable', alert: 'NodeDown' },
  broken: { make: calls({ kind: 'broken' }), cause: 'talos-api-unusable', alert: 'NodeDown' },
  'cut-stream': { make: calls({ kind: 'cut-stream', afterMessages: 1 }, 'Logs') },
  'end-stream': { make: calls({ kind: 'end-stream', afterMessages: 1 }, 'Logs') },
  refused: {
    make: calls({ kind: 'refused', code: 'Internal', message: 'broken' }, 'ServiceList'),
    cause: 'check-fails',
    alert: 'CheckFailed',
  },
};

const STATES: Record<string, Row> = {
  'etcd at 85 % of its quota': { make: etcdAt(0.85), cause: 'etcd-nearly-full', exit: 0, alert: 'EtcdNearlyFull' },
  'a deleted kube-proxy': {
    async make(fleet) {
      const kind = { apiVersion: 'apps/v1', plural: 'daemonsets', kind: 'DaemonSet', isNamespaced: true, short: [] };
      fleet
        .simulation('home')
        .act(PLANE, (turn) => deleteObject(turn, { kind, namespace: 'kube-system', name: 'kube-proxy' }));
      expect((await run(fleet, 'doctor --probe')).text).toMatch(/Consequences:\s+.*Pods cannot reach Services/);
    },
    cause: 'manifest-object-missing',
    alert: 'ProblemFound',
  },
  'no backup': {
    make: edit((text) => `${text}backup: { to: backups, maxAge: 1d }\n`),
    cause: 'backup-old',
    exit: 0,
    alert: 'BackupOld',
  },
  'swapped names': {
    make: edit((text) => text.replaceAll(/node-([12])/g, (_, digit) => `node-${3 - digit}`)),
    cause: 'inventory-conflict',
    alert: 'ProblemFound',
  },
  'a stopped upgrade of Kubernetes': {
    async make(fleet) {
      edit((text) =>
        text.replace(/(kubernetes: v\d+\.\d+\.)(\d+)/, (_, minor, patch) => `${minor}${Number(patch) + 1}`),
      )(fleet);
      let isHalfway = false;
      const onLine = (line: string) =>
        (isHalfway ||= /step-done.*upgrade-kubernetes|upgrade-kubernetes.*step-done/.test(line));
      const apply = fleet.start('apply --yes --output json --file clusters/home.yaml', { onLine });
      await fleet.clock.until(() => isHalfway);
      expect(await run(fleet, 'doctor')).toEqual({ exit: 0, text: expect.stringContaining('[run-active]') });
      await apply.stop();
    },
    cause: 'kubernetes-upgrade-unfinished',
    alert: 'RunUnfinished',
  },
};

test.each([
  ...Object.entries(MACHINE_FAULTS).map(([kind, row]) => [`the machine fault ${kind}`, row] as const),
  ...Object.entries(CALL_FAULTS).map(([kind, row]) => [`the call fault ${kind}`, row] as const),
  ...Object.entries(STATES),
])('all views agree on %s', async (_, { file = String, make, cause, exit = cause === undefined ? 0 : 3, alert }) => {
  const fleet = await watchedFleet({ home: 4 }, { change: file });
  await make(fleet);
  await fleet.clock.pass(6 * 60_000);

  const status = await run(fleet, 'status --output json');
  const doctor = await run(fleet, 'doctor --output json');
  const watch = await fleet.watch();
  await watch.looks('home');
  const metrics = await watch.metrics();

  const first = ({ text }: { text: string }): Cause | undefined => JSON.parse(text.slice(text.indexOf('{'))).causes[0];
  const watched = /^ichor_cause\{.*rule="(.*?)"/m.exec(metrics)?.[1];
  expect([first(status)?.rule, first(doctor)?.rule, watched], first(doctor)?.summary).toEqual([cause, cause, cause]);
  expect([status.exit, doctor.exit]).toEqual([exit, exit]);
  expect(metrics).toContain(`ichor_cluster_healthy{cluster="home"} ${Number(exit === 0)}`);

  const alerts = [...metrics.matchAll(/^ichor_problem\{.*problem="(.*?)"/gm)].map(([, name]) => name);
  expect(alerts).toEqual(alert === undefined ? [] : expect.arrayContaining([alert]));

  const { clusters } = await watch.view('fleet');
  const report = await watch.view('clusters/home/doctor');
  expect([report.causes[0]?.rule, clusters[0].tone === 'bad']).toEqual([cause, exit !== 0]);

  await watch.stop();

  const fault = exit === 0 ? undefined : first(doctor);
  const plan = await run(fleet, 'plan');
  const apply = await applyUntil(fleet, fault);
  const isCured = apply.exit === 0 && fault !== undefined && (await run(fleet, 'status')).exit === 0;

  // A plan whose steps are the cure need not name the fault. No plan reads the nodes' state.
  if (isCured) expect(plan.exit, plan.text).toBe(2);
  else {
    const isReadByPlan = RULES.find(({ id }) => id === cause)?.reads?.includes('node-state') !== true;
    expect.soft(causeIn(plan.text, fault), plan.text).toBe(isReadByPlan ? fault?.rule : undefined);
    expect(causeIn(apply.text, fault) ?? (fault === undefined ? cause : 'none'), apply.text).toBe(cause);
  }

  if (cause === 'talos-api-unusable') expect(apply.text).not.toContain('nothing answers');
  if (fault === undefined) expect([plan.exit, apply.exit], apply.text).toEqual([0, 0]);
});

/** The first health rule that a screen names. A finding that quotes the evidence of `fault` names it too. */
function causeIn(text: string, fault: Cause | undefined): string | undefined {
  const named = [...text.matchAll(/\[([a-z-]+)\]/g)].find(([, word]) => RULES.some(({ id }) => id === word))?.[1];
  const facts = [fault?.summary, fault?.evidence].join();
  const details = [...text.matchAll(/(?:error|warning|not done): (?:.*: )?(.*?)(?: \[[a-z-]+\])?$/gm)];
  const isQuoted = details.some(([, detail = '']) => detail !== '' && facts.includes(detail));
  return named ?? (isQuoted ? fault?.rule : undefined);
}

/** Stops a run that waits once it has named the fault, or after ten minutes. */
async function applyUntil(fleet: Fleet, fault: Cause | undefined) {
  const lines: string[] = [];
  const until = fleet.clock.now() + 10 * 60_000;
  const apply = fleet.start('apply --yes --file clusters/home.yaml', { onLine: (line) => lines.push(line) });
  await fleet.clock.until(
    () =>
      apply.exit() !== undefined ||
      fleet.clock.now() > until ||
      lines.some((line) => line.includes(`[${fault?.rule}]; hint`)),
  );

  return { exit: apply.exit() ?? (await apply.stop()), text: lines.join('\n') };
}

test('an advisory rule is reported at the end of a run, and neither fails the run nor blocks the repair', async () => {
  const fleet = await watchedFleet({ home: 4 });
  etcdAt(0.97)(fleet);

  expect(await run(fleet, 'apply --yes')).toEqual({ exit: 0, text: expect.stringContaining('[etcd-nearly-full]') });
  expect((await run(fleet, 'etcd defrag --yes')).exit).toBe(0);
  expect((await run(fleet, 'status')).exit).toBe(0);
});
