import { expect, test } from 'vitest';
import { homeCluster } from '../../../test/support/home-cluster.ts';
import { secure, seen } from '../../../test/support/step-table.ts';
import { loadCluster } from '../../spec/load.ts';
import { read } from '../facts/observation.ts';
import { refuseChangedRole } from './asked-node.ts';

const type = {
  document: 'v1alpha1',
  path: 'machine.type',
  change: 'changed',
  from: 'controlplane',
  to: 'worker',
} as const;
const asked = secure('w-1', { config: read({ digest: '', wantedDigest: '', differences: [type] }, 'test') });

function voterOf(names: readonly string[]) {
  const of = (hostname: string) => ({ id: hostname, hostname, learner: false, peerUrls: [] });
  const etcd = { kind: 'member', service: 'Running', healthy: true, self: of('cp-1'), members: names.map(of) } as const;
  return secure('cp-1', { etcd: read(etcd, 'test') });
}

test.each([
  ['etcd lists it', [voterOf(['cp-1', 'w-1'])], true],
  ['etcd cannot be asked', [], true],
  ['etcd has let it go', [voterOf(['cp-1'])], false],
])('a control plane that is taken for a worker, when %s', async (_, others, isRefused) => {
  const { cluster } = await loadCluster({ path: 'cluster.yaml', readFile: () => homeCluster({ workers: 1 }) });
  const node = cluster?.nodes.find(({ name }) => name === 'w-1');
  if (node === undefined) throw new Error('the file has no w-1');

  const ask = (): void => refuseChangedRole(seen(asked, ...others), node, asked);

  if (isRefused) expect(ask).toThrow('runs as controlplane');
  else expect(ask).not.toThrow();
});
