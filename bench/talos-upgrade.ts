/**
 * The monthly upgrade of a single node on disks, from Talos 1.13 to 1.14: once by Ichor with its backup and probes, and once by `talosctl upgrade`,
 * which is timed until `talosctl health` passes and until a pod resolves a name. Both start from the same snapshot.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import { testPod } from '../src/kubernetes/addons/test-pod.ts';
import type { RunEvent } from '../src/lifecycle/core/engine/event.ts';
import { findCluster, startCluster, type RealCluster } from '../test/talos/cluster/cluster.ts';
import { builtIchor } from '../test/talos/cluster/folder.ts';
import { addressOf, KNOWN_BAD_ACCEPTED, VM } from '../test/talos/cluster/site.ts';
import type { BenchResult } from './measure.ts';

const OLDER = '1.13.9';
const NEWER = '1.14.1';
/** For what a node still does when it is called healthy. */
const SETTLE_MS = 30_000;
const SNAPSHOT = 'before-upgrade';
const POD = 'resolver';
const KUBECTL = ['kubectl', '--namespace=kube-system'];
const TALOSCTL = ['talosctl', '-e', addressOf(VM.name), '-n', addressOf(VM.name)];
const HEALTH = [...TALOSCTL, 'health', '--control-plane-nodes', addressOf(VM.name)];

/** Uses the running cluster of this checkout, if there is one. It must be a single node with the older Talos, or have this bench's snapshot. */
export async function benchTalosUpgrade(): Promise<readonly BenchResult[]> {
  // The sources may have changed since the cluster was started.
  builtIchor();
  const running = findCluster();
  if (running !== undefined) return measure(running);

  const { cluster } = await startCluster({ controlPlanes: 0, workers: 0, hasVm: true, talos: OLDER });
  try {
    await cluster.output('ichor', 'apply', '--yes');
    return await measure(cluster);
  } finally {
    await cluster.down();
  }
}

async function measure(cluster: RealCluster): Promise<readonly BenchResult[]> {
  if (cluster.vm.kind.role !== 'alone') throw new Error(`this bench needs ${VM.name} as the only node`);

  if (!cluster.vm.hasSnapshot(SNAPSHOT)) {
    await requireTalos(cluster, OLDER);
    // This also pulls the image of the test pods, so that neither side is timed for that.
    await resolveNameInPod(cluster);
    await removePod(cluster);
    await cluster.stop(VM.name);
    cluster.vm.saveSnapshot(SNAPSHOT);
  }

  const path = join(cluster.folder, 'cluster.yaml');
  const changes = { talos: `v${NEWER}`, podImages: { test: 'busybox' }, accept: [KNOWN_BAD_ACCEPTED] };
  writeFileSync(path, stringify({ ...parse(readFileSync(path, 'utf8')), ...changes }));

  const ours = await fromSnapshot(cluster, () => withIchor(cluster));
  // These figures must outlive a failure of the second half.
  for (const { name, value, detail } of ours.parts) process.stderr.write(`  ${name}: ${seconds(value)}; ${detail}\n`);
  const theirs = await fromSnapshot(cluster, () => withTalosctl(cluster, ours.installer));
  const against = (what: string, ms: number): BenchResult => ({
    name: `Talos ${OLDER} to ${NEWER} on a single node, against talosctl until ${what}`,
    value: ours.ms / ms,
    unit: 'ratio',
    detail: `${seconds(ours.ms)}, and ${seconds(ms)} with talosctl`,
  });

  return [
    against('its health check passes', theirs.healthyMs),
    { ...against('a pod resolves a name', theirs.resolvedMs), limit: { atMost: 1.1 } },
    ...ours.parts,
    {
      name: "the new version's boot, until Talos has started its services",
      value: ours.bootMs,
      unit: 'ms',
      detail: `${seconds(theirs.bootMs)} with talosctl`,
    },
  ];
}

async function withIchor(cluster: RealCluster) {
  const start = Date.now();
  const said = await cluster.output('ichor', 'apply', '--yes', '--confirm', `reboot:${VM.name}`, '--output', 'json');
  const end = Date.now();
  writeFileSync(join(cluster.folder, 'upgrade-events.jsonl'), said);
  const events: readonly RunEvent[] = JSON.parse(`[${said.trim().replaceAll('\n', ',')}]`);
  const probes = events.filter((event) => event.kind === 'step-done' && event.evidence.includes('and DNS work on'));
  if (probes.length < 2) throw new Error(`a pod probe did not pass: see upgrade-events.jsonl in ${cluster.folder}`);

  const [installer = ''] = new RegExp(`[^" ]+/metal-installer/\\w+:v${NEWER}`).exec(said) ?? [];
  return { ms: end - start, installer, parts: partsOf(events, start, end) };
}

/** The pod starts beside the health check. After it, the pod's own start would be added to talosctl's time. */
async function withTalosctl(cluster: RealCluster, installer: string) {
  const start = Date.now();
  await cluster.output(...TALOSCTL, 'upgrade', '--image', installer);
  const [healthyMs, resolvedMs] = await Promise.all([
    untilItPasses(cluster, HEALTH).then(() => Date.now() - start),
    resolveNameInPod(cluster).then(() => Date.now() - start),
  ]);
  await removePod(cluster);

  return { healthyMs, resolvedMs };
}

/** Steps overlap, so their times do not add up to the whole. */
function partsOf(events: readonly RunEvent[], start: number, end: number): readonly BenchResult[] {
  const steps = events.flatMap((event) =>
    event.kind === 'step-done' ? [{ name: event.step ?? '', from: event.time - event.tookMs, to: event.time }] : [],
  );
  return [
    { name: 'planning', from: start, to: Math.min(...steps.map(({ from }) => from)) },
    ...steps,
    { name: 'the closing health checks', from: Math.max(...steps.map(({ to }) => to)), to: end },
  ].map(({ name, from, to }): BenchResult => ({
    name,
    value: to - from,
    unit: 'ms',
    detail: `from ${seconds(from - start)} to ${seconds(to - start)}`,
  }));
}

/** Each side gets a boot of its own: an emulator that has run before has translated much of the code already. */
async function fromSnapshot<T>(
  cluster: RealCluster,
  upgrade: () => Promise<T>,
): Promise<T & { readonly bootMs: number }> {
  await cluster.kill(VM.name);
  cluster.vm.restoreSnapshot(SNAPSHOT);
  await cluster.start(VM.name);
  await untilItPasses(cluster, HEALTH);
  await resolveNameInPod(cluster);
  await removePod(cluster);
  await wait(SETTLE_MS);
  await requireTalos(cluster, OLDER);
  const result = await upgrade();
  await requireTalos(cluster, NEWER);

  return { ...result, bootMs: lastBootMs(cluster) };
}

/** After a kexec the emulator may stall for minutes, whichever program has asked for it. This shows how much of a difference is due to that. */
function lastBootMs(cluster: RealCluster): number {
  const boots = readFileSync(cluster.consoleOf(VM.name), 'utf8').matchAll(/([\d.]+)\] \[talos\] boot sequence: done/g);
  return 1000 * Number([...boots].at(-1)?.[1]);
}

/** Like Ichor's probe, it starts a new pod on the pod network, past the scheduler. */
async function resolveNameInPod(cluster: RealCluster): Promise<void> {
  const script = "until timeout 3 nslookup kubernetes.default.svc.cluster.local. | grep -q '^Name:'; do sleep 1; done";
  const pod = testPod({
    name: POD,
    image: 'busybox',
    script,
    spec: { nodeName: VM.name },
    container: { imagePullPolicy: 'IfNotPresent' },
  });
  writeFileSync(join(cluster.folder, `${POD}.json`), JSON.stringify(pod));
  await untilItPasses(cluster, [...KUBECTL, 'apply', '--server-side', '--validate=false', `--filename=${POD}.json`]);
  await untilItPasses(cluster, [...KUBECTL, 'wait', `pod/${POD}`, '--for=jsonpath={.status.phase}=Succeeded']);
}

function removePod(cluster: RealCluster): Promise<string> {
  return untilItPasses(cluster, [...KUBECTL, 'delete', `pod/${POD}`, '--ignore-not-found']);
}

function untilItPasses(cluster: RealCluster, command: readonly string[]): Promise<string> {
  return cluster.output('timeout', '900', 'sh', '-c', 'until "$@"; do sleep 2; done', 'sh', ...command);
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(0)} s`;
}

async function requireTalos(cluster: RealCluster, version: string): Promise<void> {
  const release = await cluster.output(...TALOSCTL, 'read', '/etc/os-release');
  if (!release.includes(`VERSION_ID=v${version}`)) throw new Error(`${VM.name} does not run Talos ${version}`);
}
