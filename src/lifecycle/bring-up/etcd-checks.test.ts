import { expect, test } from 'vitest';
import { homeCluster } from '../../../test/support/home-cluster.ts';
import { secure, seen, type Facts } from '../../../test/support/step-table.ts';
import { loadCluster } from '../../spec/load.ts';
import { read } from '../../observe/facts/observation.ts';
import { etcdFindings } from './etcd-checks.ts';

function member(own: string, listed: readonly string[]): Facts {
  const of = (id: string) => ({ id, hostname: id, learner: false, peerUrls: [] });
  const etcd = { kind: 'member', service: 'Running', healthy: true, self: of(own), members: listed.map(of) } as const;
  return { etcd: read(etcd, 'test') };
}

const withData = (service: string): Facts => ({ etcd: read({ kind: 'silent', service, why: 'has data' }, 'test') });
const TWO = [member('a', ['a', 'b']), member('b', ['a', 'b'])];

test.each([
  ['is not in the member list', [...TWO, withData('Failed')], ['cp-3']],
  ['is in the member list', [member('a', ['a', 'b', 'c']), member('b', ['a', 'b', 'c']), withData('Failed')], []],
  ['may have just joined', [...TWO, withData('Running')], []],
  ['may belong to the larger of two clusters', [member('a', ['a']), withData('Waiting'), withData('Waiting')], []],
])('decides whether to advise wiping an unresponsive etcd that %s', async (_, facts, named) => {
  const { cluster } = await loadCluster({ path: 'cluster.yaml', readFile: () => homeCluster({ controlPlanes: 3 }) });
  const observation = seen(...facts.map((own, index) => secure(`cp-${index + 1}`, own)));

  expect(cluster && etcdFindings(cluster, observation).map(({ node }) => node)).toEqual(named);
});
