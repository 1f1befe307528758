/** The samples of the scenarios `laws` and `single-laws`, and the way in which those judge. Neither needs a cluster. */
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { settingDifferences } from '../../../../src/observe/machine-config/diff.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { clusterFile, VM } from '../../../talos/cluster/site.ts';
import { ALL_TALOS, DEFAULT_TALOS } from '../../../talos/cluster/versions.ts';
import { CONTAINER_SAMPLES } from '../../../talos/laws/container-samples.ts';
import { ONLY_READ } from '../../../talos/laws/only-read.ts';
import { sysctl } from '../../../talos/laws/sample.ts';
import { breachesOf, unseenSamples } from '../../../talos/laws/verdict.ts';
import { VM_SAMPLES } from '../../../talos/laws/vm-samples.ts';
import { effectOf, rowOf, rowsWithoutReboot } from '../../../../src/talos/settings/table.ts';

const SAMPLES = [...CONTAINER_SAMPLES, ...VM_SAMPLES];

/** What adding, changing and removing the samples does to a control plane. */
async function differencesOn(talos: string) {
  const samples = SAMPLES.filter(({ needs114 }) => needs114 !== true || !talos.startsWith('1.13.'));
  const configs: string[] = [];
  let inside;

  for (const patches of [
    [],
    samples.map(({ added }) => added),
    samples.map(({ changed }) => changed),
    samples.flatMap(({ added, isKept }) => (isKept ? added : [])),
  ]) {
    const file = clusterFile({ controlPlanes: 0, workers: 0, hasVm: true, talos, kubernetes: '1.34.3' });
    file.patches.push(...structuredClone(patches));
    inside = await operatorWorld(stringify(file), inside && { inside });
    configs.push(inside.rendered.get(VM.name)?.config ?? '');
  }

  return configs.slice(1).flatMap((config, index) => settingDifferences(configs[index] ?? '', config));
}

test('each row that promises no reboot has a sample, or is marked as only read', async () => {
  const sampled = new Set<string | undefined>();
  for (const talos of ALL_TALOS) {
    const differences = await differencesOn(talos);
    const kinds = differences.map((one) => [`${one.document} ${one.path}`, effectOf(one, `v${talos}`).kind]);
    expect(kinds.filter(([, kind = '']) => !['live', 'restart', 'network'].includes(kind))).toEqual([]);
    // No row that promises no reboot differs by version, so the scenarios run on one. There, some old fields become documents.
    if (talos === DEFAULT_TALOS) for (const difference of differences) sampled.add(rowOf(difference));
  }

  const rows = new Set(ALL_TALOS.flatMap((talos) => rowsWithoutReboot(`v${talos}`)));

  expect(ONLY_READ.toSorted().join(' ')).toBe(
    [...rows.values()]
      .filter((row) => !sampled.has(row))
      .sort()
      .join(' '),
  );
  expect(new Set(SAMPLES.map(({ name }) => name)).size).toBe(SAMPLES.length);
  expect(SAMPLES.length).toBeGreaterThanOrEqual(60);
});

test('a difference is a breach unless the run has named its sample', () => {
  const samples = [sysctl('vm.swappiness', ['1', '2']), sysctl('vm.max_map_count', ['1', '2'])];
  const before = { '/proc/sys/vm/swappiness': '1', '/proc/sys/vm/max_map_count': '1', other: 'a' };
  const after = { '/proc/sys/vm/swappiness': '60', '/proc/sys/vm/max_map_count': '1', other: 'b' };
  const breaches = (announced: readonly string[]) =>
    breachesOf({ law: 'reboot', edit: 'removed', before, after, announced }, samples).map((one) => one.samples);

  expect(breaches([])).toEqual([['vm.swappiness'], []]);
  expect(breaches(['vm.swappiness stays until a reboot'])).toEqual([[]]);
  expect(unseenSamples(before, after, samples)).toEqual(['vm.max_map_count']);
});
