import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../../test/support/cluster-file.ts';
import { away, RUNNING, secure, seen, stepOf } from '../../../test/support/step-table.ts';
import { read } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { createDigest } from '../../observe/machine-config/digest.ts';
import { changeNetwork } from '../network/steps/change-network.ts';
import { draftOf, type Draft } from '../core/step/draft.ts';
import { kubeVipDelayFinding } from './held-vip.ts';

const VIP: ConfigDifference = { document: 'Layer2VIPConfig/10.0.4.100', path: '', change: 'removed', place: 'vip' };
const OF_ETCD: ConfigDifference = {
  document: 'v1alpha1',
  path: 'cluster.etcd.advertisedSubnets[1]',
  change: 'added',
  place: 'etcd',
};
const SYSCTL: ConfigDifference = { document: 'v1alpha1', path: 'machine.sysctls.a', change: 'added', place: 'a' };

async function draftWith(differences: readonly ConfigDifference[], places: readonly string[] = []): Promise<Draft> {
  const config = { config: read({ digest: 'a', wantedDigest: 'b', differences }, 'test') };
  return {
    ...draftOf({
      cluster: await loadSound(`${SOUND}features: { kube-vip: { install: true } }\n`),
      rendered: new Map(),
      observation: seen(secure('cp-1', RUNNING, config), away('cp-2')),
      now: 0,
      digest: createDigest('test'),
    }),
    steps: [{ ...stepOf(changeNetwork, { places: [...places] }), node: 'cp-1' }],
  };
}

test.each([
  ['its config is as wanted', [], [], false],
  ['something else differs', [SYSCTL], [], false],
  ['Talos announces the VIP, and this run changes that', [VIP, OF_ETCD], ['vip', 'etcd'], false],
  ['Talos goes on announcing the VIP', [VIP], [], true],
  ['etcd may take the VIP for its own address', [VIP, OF_ETCD], ['vip'], true],
] as const)('kube-vip and a control plane: %s', async (_, differences, places, isHeld) => {
  const finding = kubeVipDelayFinding(await draftWith(differences, places));
  expect(finding?.message.includes('cp-1') ?? false).toBe(isHeld);
});
