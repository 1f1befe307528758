/** Adds, changes and removes all samples of a node in batches, and holds the node against two laws (`verdict.ts`). */
import { expect } from 'vitest';
import { addressOf, VM, type ClusterFile } from '../cluster/site.ts';
import { at, expectHealthy, isReady, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { ALONE } from '../lab/vm.ts';
import { CONTAINER_SAMPLES } from './container-samples.ts';
import { FILE_SAMPLES } from './file-samples.ts';
import type { Sample } from './sample.ts';
import { takeSnapshot, type Snapshot } from './snapshot.ts';
import { breachesOf, reportOf, unseenSamples, type Comparison } from './verdict.ts';
import { VM_SAMPLES } from './vm-samples.ts';

const TITLE = 'a reboot changes nothing, and a revert leaves nothing, that the run did not announce';
const COMMON = { isRealOnly: true, makesFaults: true, rearranges: true, minutes: 80 } as const;

export const laws: Scenario = {
  name: 'laws',
  title: TITLE,
  on: { controlPlanes: 1, workers: 0 },
  ...COMMON,
  run: (lab) => testLaws(lab, 'cp-1', CONTAINER_SAMPLES),
};

export const oldFiles: Scenario = {
  name: 'old-files',
  title: `${TITLE}, for files that a program has read before the edit`,
  on: { controlPlanes: 1, workers: 0 },
  ...COMMON,
  run: (lab) => testLaws(lab, 'cp-1', FILE_SAMPLES),
};

export const singleLaws: Scenario = {
  name: 'single-laws',
  title: `${TITLE}, in the kernel`,
  on: ALONE,
  ...COMMON,
  async run(lab) {
    // The stand-in for flannel does not masquerade, and CoreDNS asks the name servers from a pod's address.
    await lab.real.output('ip', 'route', 'replace', '10.244.0.0/16', 'via', addressOf(VM.name));
    await testLaws(lab, VM.name, VM_SAMPLES);
  },
};

type State = 'absent' | 'added' | 'changed' | 'removed';

async function testLaws(lab: Lab, node: string, all: readonly Sample[]): Promise<void> {
  const samples = all.filter(({ needs114 }) => needs114 !== true || !lab.file.talos.startsWith('v1.13.'));
  const prerequisites = samples.flatMap(({ prerequisite }) => prerequisite ?? []);

  if (prerequisites.length > 0) {
    lab.edit((file) => addPatches(file, node, prerequisites));
    await apply(lab, node);
  }

  const original = lab.file;
  const comparisons: Comparison[] = [];
  const snapshot = (): Promise<Snapshot> => takeSnapshot(lab, node, samples);
  const afterReboot = (): Promise<Snapshot> => reboot(lab, node).then(snapshot);
  let announced: readonly string[] = [];
  const edit = async (state: State, chosen = samples): Promise<Snapshot> => {
    lab.edit((file) => addPatches(file, node, patchesOf(chosen, state)), original);
    announced = await apply(lab, node);
    return snapshot();
  };
  const compare = (law: Comparison['law'], what: Comparison['edit'], before: Snapshot, after: Snapshot): Snapshot => {
    comparisons.push({ law, edit: what, before, after, announced });
    lab.writeFile(`laws-${node}.json`, JSON.stringify(comparisons));
    return after;
  };

  const fresh = await snapshot();
  const removable = samples.filter(({ isKept }) => isKept !== true);
  await edit('added', removable);
  compare('revert', 'added', fresh, await edit('absent'));
  const added = compare('reboot', 'added', await edit('added'), await afterReboot());
  await edit('changed');
  compare('revert', 'changed', added, await edit('added'));
  compare('reboot', 'changed', await edit('changed'), await afterReboot());
  compare('reboot', 'removed', await edit('removed'), await afterReboot());

  const breaches = comparisons.flatMap((one) => breachesOf(one, samples));
  lab.log(reportOf(breaches, samples));
  expect.soft(unseenSamples(fresh, added, samples), 'samples that no snapshot shows').toEqual([]);
  expect(breaches.length, reportOf(breaches, samples)).toBe(0);
}

function patchesOf(samples: readonly Sample[], state: State): readonly object[] {
  if (state === 'absent') return [];
  return samples.flatMap((one) => (state === 'removed' ? (one.isKept ? one.added : []) : one[state]));
}

function addPatches({ nodes }: ClusterFile, node: string, patches: readonly object[]): void {
  const entry = nodes[node] ?? {};
  entry['patches'] = [...listAt(entry, 'patches'), ...structuredClone(patches)];
}

/** Returns what the run announced. A run that fails is recorded, and the laws are still judged. */
async function apply(lab: Lab, node: string): Promise<readonly string[]> {
  const { code, events, text } = await lab.start(`apply --yes --confirm interrupt:${node}`).ended;
  expect.soft(code, `exit code of a run that said:\n${text.slice(-2000)}\n`).toBe(0);
  return events.flatMap((event) => {
    if (event.kind === 'plan') return event.plan.findings.map(({ message }) => message);
    return event.kind === 'run-finished' ? [event.message] : [];
  });
}

/** Ichor has no part in the reboot. */
async function reboot(lab: Lab, name: string): Promise<void> {
  const { witness } = lab;
  const bootId = async (): Promise<unknown> =>
    at(await witness.get(`/api/v1/nodes/${name}`), 'status', 'nodeInfo', 'bootID');
  const before = await bootId();
  const since = Date.now();

  // After a kexec, the emulator can stall for minutes.
  if (name === VM.name)
    await lab.real.output('talosctl', '-n', addressOf(name), 'reboot', '--wait=false', '--mode=powercycle');
  else await lab.machines.stop(name).then(() => lab.machines.start(name));

  await lab.eventually(async () => {
    expect(await bootId()).not.toBe(before);
    await expectHealthy(lab);
    const pods = await witness.get(`/api/v1/namespaces/kube-system/pods?fieldSelector=spec.nodeName=${name}`);
    const live = listAt(pods, 'items').filter((pod) => !/Failed|Succeeded/.test(String(at(pod, 'status', 'phase'))));
    const startOf = (pod: unknown): number =>
      Date.parse(String(at(pod, 'status', 'containerStatuses', 0, 'state', 'running', 'startedAt')));
    expect(live.filter((pod) => !isReady(pod) || !(startOf(pod) > since))).toEqual([]);
  }, 12 * 60_000);
}
