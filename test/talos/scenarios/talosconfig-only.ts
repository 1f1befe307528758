/** `status` and `doctor` for somebody who has brought a cluster up with talosctl, and has only its talosconfig. */
import { expect } from 'vitest';
import { addressOf, SITE, type ClusterFile } from '../cluster/site.ts';
import { expectHealthy } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { runStages } from '../lab/stages.ts';
import { askWithoutFile, TALOSCONFIG, writeTalosconfig } from '../lab/without-file.ts';
import { talosctl } from './doctor.ts';
import { expectNoError, faultStages } from './talosconfig-faults.ts';

const STATUS = `status --talosconfig ${TALOSCONFIG}`;

export const talosconfigOnly: Scenario = {
  name: 'talosconfig-only',
  title:
    'with a talosconfig alone, a healthy cluster has no problem, eleven faults get the first cause that a file gives, and a lost quorum is named',
  on: { isBlank: true, controlPlanes: 3, workers: 0, talos: '1.14.1' },
  makesFaults: true,
  minutes: 45,
  async run(lab) {
    // The simulator has no sockets for talosctl. `test/contract/health/talosconfig-faults.test.ts` has its faults.
    const stages: Record<string, (lab: Lab) => Promise<void>> = lab.isReal
      ? { bringUpWithTalosctl, healthy, expired, ...faultStages, lostQuorum }
      : { bringUp: () => lab.bringUp().then(() => writeTalosconfig(lab)), healthy, lostQuorum };
    await runStages(lab, stages, undefined, async () => {});
  },
};

async function healthy(lab: Lab): Promise<void> {
  await expectNoError(lab);
  await lab.eventually(async () =>
    expect((await lab.ichor(STATUS)).text).toMatch(/^lab: healthy, 3 of 3 nodes ready/m),
  );
  await compareWithImport(lab);
}

async function expired(lab: Lab): Promise<void> {
  await talosctl(lab, 'cp-1', 'config', 'new', 'expired', '--roles=os:admin', '--crt-ttl=1s');
  await lab.wait(3_000);
  const { code, text } = await lab.start(`doctor --talosconfig expired --endpoints ${addressOf('cp-1')}`).ended;
  expect.soft(text).toContain('the certificate of this talosconfig expired');
  expect.soft(code).not.toBe(0);
}

async function lostQuorum(lab: Lab): Promise<void> {
  await lab.machines.erase('cp-3', []);
  await expectFirst(lab, /^node-down cp-3:/);

  await lab.machines.erase('cp-2', []);
  // Discovery is off here, and etcd lists no names without a quorum.
  await expectFirst(lab, /^node-down (cp-2|10\.5\.0\.12) (cp-3|10\.5\.0\.13):/);
  expect((await lab.ichor(STATUS, 3)).text).toContain('etcd has no quorum: 1 more control plane must return');

  await expectGuardedRestore(lab);

  await Promise.all(['cp-2', 'cp-3'].map((node) => lab.machines.start(node)));
  await lab.eventually(() => expectHealthy(lab), 300_000);
  await lab.ichor('apply --yes');
}

/** `first` has the rule, the nodes and the remedy. Only the pauses between the doctor's runs count as patience. */
function expectFirst(lab: Lab, first: RegExp): Promise<void> {
  return lab.eventually(
    async () => {
      const [cause] = await askWithoutFile(lab);
      expect(`${cause?.rule} ${cause?.nodes.toSorted().join(' ')}: ${cause?.remedy}`).toMatch(first);
    },
    lab.isReal ? 20_000 : 120_000,
  );
}

/** The way that the doctor names for a lost quorum. The imported file has only the survivor. */
async function expectGuardedRestore(lab: Lab): Promise<void> {
  const places = '--to survivor.yaml --secrets-to survivor.sops.yaml';
  await lab.ichor(`import cluster --talosconfig ${TALOSCONFIG} ${places} --own-key --skip-unreachable`);
  const [backup] = /\S+\.tar\S*\.age/.exec((await lab.ichor('backup -f survivor.yaml')).text) ?? [];
  const { text } = await lab.ichor(`restore ${backup} -f survivor.yaml --yes --confirm erase:cp-1`, 4);
  expect(text).toContain('forget:member/cp-2,forget:member/cp-3');
}

export async function bringUpWithTalosctl(lab: Lab): Promise<void> {
  const { file, nodes, real } = lab;
  const generate = ['talosctl', 'gen', 'config', 'lab', `https://${SITE.vip}:6443`, '--with-secrets=secrets.yaml'];

  for (const node of nodes) {
    const patches = patchesOf(node, file).map((patch) => `--config-patch=${JSON.stringify(patch)}`);
    const flags = [`--kubernetes-version=${file.kubernetes.slice(1)}`, `--additional-sans=${SITE.vip}`, ...patches];
    await real.output(...generate, ...flags, '--output-types=controlplane', `--output=${node}.yaml`);
    await lab.eventually(() => talosctl(lab, node, 'apply-config', '--insecure', `--file=${node}.yaml`));
  }

  await real.output(...generate, '--output-types=talosconfig', `--output=${TALOSCONFIG}`);
  await real.output(
    'talosctl',
    `--talosconfig=${TALOSCONFIG}`,
    'config',
    'endpoint',
    ...nodes.map((node) => addressOf(node)),
  );
  await lab.eventually(() => talosctl(lab, 'cp-1', 'bootstrap'));
  await lab.eventually(() => expectHealthy(lab), 300_000);
}

/** What the lab's network needs. The result equals what the lab's file renders, so the closing check finds nothing to do. */
function patchesOf(node: string, file: ClusterFile): readonly object[] {
  const documents = [
    { kind: 'UnattendedInstallConfig', $patch: 'delete' },
    { kind: 'HostnameConfig', auto: 'off', hostname: node },
    { kind: 'KubeSpanConfig', enabled: false },
    { kind: 'ResolverConfig', nameservers: SITE.nameservers.map((address) => ({ address })) },
    {
      kind: 'LinkConfig',
      name: 'eth0',
      up: true,
      addresses: [{ address: `${addressOf(node)}/24` }],
      routes: [{ gateway: SITE.gateway }],
    },
    { kind: 'Layer2VIPConfig', name: SITE.vip, link: 'eth0' },
  ];
  return [...file.patches, ...documents.map((document) => ({ apiVersion: 'v1alpha1', ...document }))];
}

/** Either doctor takes six seconds more when busy cores make the nodes resend packets, so three rounds are too few. */
const ROUNDS = 9;

/** The two doctors take turns, so that both meet the same load. */
async function compareWithImport(lab: Lab): Promise<void> {
  await lab.ichor(`import cluster --talosconfig ${TALOSCONFIG} --to imported.yaml --own-key`);
  const time = async (command: string): Promise<number> => {
    const start = performance.now();
    await lab.ichor(command);
    return performance.now() - start;
  };
  const withFile: number[] = [];
  const without: number[] = [];

  for (let round = 0; round < ROUNDS; round += 1) {
    withFile.push(await time('doctor -f imported.yaml'));
    without.push(await time(`doctor --talosconfig ${TALOSCONFIG}`));
  }

  const median = (all: readonly number[]): number =>
    all.toSorted((left, right) => left - right)[(ROUNDS - 1) / 2] ?? NaN;
  const ratio = median(without) / median(withFile);
  const line = `the doctor takes ${ratio.toFixed(2)} times as long with a talosconfig alone (${median(without).toFixed(0)} ms) as with an imported file (${median(withFile).toFixed(0)} ms)`;
  lab.log(line);
  if (!lab.isReal) return;

  process.stdout.write(`${line}\n`);
  expect.soft(ratio, line).toBeLessThanOrEqual(1.5);
}
