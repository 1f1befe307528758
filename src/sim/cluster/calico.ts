/** Calico's operator writes its defaults into each IP pool of the Installation, and so owns the whole list (tigera/operator controller/ippool). */
import { listAt, treeAt, type Tree } from '../machine/tree.ts';
import type { Turn } from '../machine/turn.ts';
import type { ObjectPath } from './kinds.ts';
import { write } from './written-objects.ts';

const DEFAULTS = { allowedUses: ['Workload', 'Tunnel'], blockSize: 26, nodeSelector: 'all()' };

/** Called after every write. Ignores all kinds except Installation. */
export function fillCalicoDefaults(turn: Turn, path: ObjectPath, written: Tree): void {
  const pools = path.kind.kind === 'Installation' ? listAt(written, 'spec', 'calicoNetwork', 'ipPools') : [];
  if (pools.length === 0) return;

  const ipPools = pools.map((pool) => ({ ...DEFAULTS, ...treeAt(pool) }));
  write(turn, path, {
    how: 'merge',
    manager: 'operator',
    body: JSON.stringify({ spec: { calicoNetwork: { ipPools } } }),
  });
}
