import { expect, test } from 'vitest';
import { parseVersion } from '../../catalog/version.ts';
import { kubernetesRange } from '../../catalog/versions.ts';
import { pathText, versionPath, type ClusterVersions } from './version-path.ts';

function versions(talos: readonly [string, string], kubernetes: readonly [string, string]): ClusterVersions {
  return {
    talos: ['cp-1', 'w-1'].map((node) => ({ node, runs: talos[0], wants: talos[1] })),
    kubernetes: { runs: kubernetes[0], wants: kubernetes[1] },
  };
}

test.each<readonly [string, readonly [string, string], readonly [string, string], string]>([
  ['nothing', ['v1.13.9', 'v1.13.9'], ['v1.36.3', 'v1.36.3'], ''],
  ['a patch of each', ['v1.13.8', 'v1.13.9'], ['v1.36.1', 'v1.36.3'], 'Talos v1.13.9, Kubernetes v1.36.3'],
  ['a patch downgrade', ['v1.13.9', 'v1.13.8'], ['v1.36.3', 'v1.36.1'], 'Talos v1.13.8, Kubernetes v1.36.1'],
  [
    'several minors of both',
    ['v1.11.6', 'v1.14.1'],
    ['v1.34.1', 'v1.37.0'],
    'Talos v1.12.11, Talos v1.13.14, Talos v1.14.1, Kubernetes v1.35.12, Kubernetes v1.36.8, Kubernetes v1.37.0',
  ],
  [
    'Kubernetes is upgraded first if the next Talos does not support it',
    ['v1.12.11', 'v1.14.1'],
    ['v1.30.0', 'v1.33.6'],
    'Kubernetes v1.31.14, Talos v1.13.14, Kubernetes v1.32.13, Talos v1.14.1, Kubernetes v1.33.6',
  ],
])('%s', (_, talos, kubernetes, path) => {
  expect(pathText(versionPath(versions(talos, kubernetes)))).toBe(path);
});

test('a node that an earlier run left behind catches up with the others first', () => {
  const talos = [
    { node: 'cp-1', runs: 'v1.12.11', wants: 'v1.13.9' },
    { node: 'cp-2', runs: 'v1.11.6', wants: 'v1.13.9' },
  ];

  expect(versionPath({ talos }).stages.map(({ version, nodes }) => [version, nodes])).toEqual([
    ['v1.12.11', ['cp-2']],
    ['v1.13.9', ['cp-1', 'cp-2']],
  ]);
});

test.each([
  ['v1.36.3', 'Kubernetes v1.35.4, Kubernetes v1.36.3'],
  ['v1.35.5', 'Kubernetes v1.35.5'],
])('a lagging kubelet catches up before the next minor upgrade (target %s)', (wants, path) => {
  const talos = [{ node: 'cp-1', runs: 'v1.13.9', wants: 'v1.13.9' }];

  expect(pathText(versionPath({ talos, kubernetes: { runs: 'v1.35.4', wants, isUnfinished: true } }))).toBe(path);
});

test('a node pinned to its Talos and kubelet versions does not block the others', () => {
  const talos = [
    { node: 'cp-1', runs: 'v1.13.9', wants: 'v1.13.9' },
    { node: 'w-1', runs: 'v1.11.6', wants: 'v1.11.6', kubelet: 'v1.34.1' },
  ];

  const path = versionPath({ talos, kubernetes: { runs: 'v1.34.1', wants: 'v1.35.4' } });

  expect([pathText(path), path.stuck]).toEqual(['Kubernetes v1.35.4', undefined]);
});

test.each([
  ['a minor downgrade', versions(['v1.13.9', 'v1.13.9'], ['v1.36.3', 'v1.35.4']), 'cannot be downgraded'],
  [
    'a Talos upgrade that keeps an unsupported Kubernetes',
    versions(['v1.12.11', 'v1.13.9'], ['v1.30.0', 'v1.30.0']),
    'which the file still specifies',
  ],
])('%s has no upgrade path, and the result explains why', (_, wish, why) => {
  expect(versionPath(wish)).toEqual({
    stages: [],
    stuck: { part: expect.any(String), why: expect.stringContaining(why) },
  });
});

const MINORS = ['v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.1'];
const ways = MINORS.flatMap((start, from) => MINORS.slice(from).map((end) => [start, end] as const));

test.each(ways)('from Talos %s to %s every pair on the way is one that Talos supports', (start, end) => {
  const changes = minorsOf(start).flatMap((old) => minorsOf(end).flatMap((next) => (next < old ? [] : [[old, next]])));
  for (const [old, next] of changes) {
    const { stages, stuck } = versionPath(versions([start, end], [`v1.${old}.0`, `v1.${next}.0`]));
    let pair = { talos: start, kubernetes: `v1.${old}.0` };

    for (const { part, version } of stages) {
      expect(parseVersion(version).minor - parseVersion(pair[part]).minor).toBeLessThanOrEqual(1);
      pair = { ...pair, [part]: version };
      expect(minorsOf(pair.talos)).toContain(parseVersion(pair.kubernetes).minor);
    }

    expect({ pair, stuck }).toEqual({ pair: { talos: end, kubernetes: `v1.${next}.0` }, stuck: undefined });
  }
});

function minorsOf(talos: string): readonly number[] {
  const { oldest, newest } = kubernetesRange(talos);
  const first = parseVersion(oldest).minor;
  const last = parseVersion(newest).minor;
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}
