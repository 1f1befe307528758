/** Recognises network plugins by their behaviour, not by their names. */
import { listAt, textAt, treeAt, type Tree } from '../machine/tree.ts';

/** Whether the object is a DaemonSet that installs a CNI config on its nodes. */
export function isCniAgent(object: Tree): boolean {
  if (textAt(object, 'kind') !== 'DaemonSet') return false;
  return listAt(treeAt(object, 'spec', 'template', 'spec'), 'volumes').some((volume) =>
    (textAt(volume, 'hostPath', 'path') ?? '').startsWith('/etc/cni/'),
  );
}
