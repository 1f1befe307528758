import { expect, test } from 'vitest';
import { maintenance, secure, seen } from '../../../test/support/step-table.ts';
import { read } from '../facts/observation.ts';
import { separateEtcds } from '../inventory/etcd.ts';
import { upgradeObservation, type StoredObservation } from './stored-observation.ts';

function alone(name: string) {
  const self = { id: name, hostname: name, learner: false, peerUrls: [] };
  return secure(name, {
    etcd: read({ kind: 'member', service: 'Running', healthy: true, self, members: [self] }, 'test'),
  });
}

const FIRST_FORM: StoredObservation = {
  ...seen(),
  nodes: [alone('cp-1'), alone('cp-2'), { ...maintenance('w-1'), occupant: { address: '10.0.4.21', hostname: 'old' } }],
  etcdElsewhere: [{ kind: 'silent', service: 'unknown', why: '10.0.4.9: no answer' }],
  runningMembers: ['00000000000000a3'],
  separateEtcds: [
    { nodes: ['cp-1'], isBehindEndpoint: true, kubernetes: { bornAt: 1, nodes: ['cp-1', 'w-1'] } },
    { nodes: ['cp-2'], isBehindEndpoint: false },
  ],
};

test('an observation in its first form is read without loss', () => {
  const observation = upgradeObservation(FIRST_FORM);

  expect(observation.others).toMatchObject([
    { address: '10.0.4.21', hostname: 'old', placeOf: 'w-1' },
    { etcd: FIRST_FORM.etcdElsewhere?.[0] },
    { memberId: '00000000000000a3' },
  ]);
  expect(separateEtcds(observation)).toMatchObject(FIRST_FORM.separateEtcds ?? []);
  expect(upgradeObservation(observation)).toEqual(observation);
});

test('add-ons that were saved without their objects and readiness get them', () => {
  const addons = [{ name: 'cni', edits: ['DaemonSet a/b'], foreignSecrets: ['Secret a/c'] }];
  const saved = { ...seen(), platform: read({ addons, foreignAddons: [{ name: 'gitops' }] }, 'test') };

  expect(upgradeObservation(JSON.parse(JSON.stringify(saved))).platform).toMatchObject({
    value: {
      addons: [{ editedObjects: ['DaemonSet a/b'], foreignSecretObjects: ['Secret a/c'] }],
      foreignAddons: [{ unready: [] }],
    },
  });
});
