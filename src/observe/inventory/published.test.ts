import { expect, test } from 'vitest';
import { maintenance, secure, seen } from '../../../test/support/step-table.ts';
import { read } from '../facts/observation.ts';
import { fromPublished, toPublished, type PublishedObservation } from './published.ts';

function alone(name: string) {
  const self = { id: name, hostname: name, learner: false, peerUrls: [] };
  return secure(name, {
    etcd: read({ kind: 'member', service: 'Running', healthy: true, self, members: [self] }, 'test'),
  });
}

const FIRST_FORM: PublishedObservation = {
  ...seen(),
  nodes: [alone('cp-1'), alone('cp-2'), { ...maintenance('w-1'), occupant: { address: '10.0.4.21', hostname: 'old' } }],
  etcdElsewhere: [{ kind: 'silent', service: 'unknown', why: '10.0.4.9: no answer' }],
  runningMembers: ['00000000000000a3'],
  separateEtcds: [
    { nodes: ['cp-1'], isBehindEndpoint: true, kubernetes: { bornAt: 1, nodes: ['cp-1', 'w-1'] } },
    { nodes: ['cp-2'], isBehindEndpoint: false },
  ],
};

test('an observation in the original version 1 format is read without loss, and written with the same keys', () => {
  const written = toPublished(fromPublished(FIRST_FORM));

  expect(written).toMatchObject(FIRST_FORM);
  expect(toPublished(fromPublished(written))).toEqual(written);
});
