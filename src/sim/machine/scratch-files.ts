/** The scratch file of the blockfile snapshotter. Pods run no code here, so the DaemonSet that creates the file is recognised by name. */
import { listAt, textAt, textMapAt, treeAt } from './tree.ts';
import type { MachineView } from './view.ts';

export function scratchFiles({ cluster, node }: MachineView): readonly string[] {
  if (cluster === undefined || node?.hasNetwork !== true) return [];
  return Object.values(cluster.kubernetes.written).flatMap((object) => {
    if (textAt(object, 'kind') !== 'DaemonSet' || textAt(object, 'metadata', 'name') !== 'blockfile-scratch') return [];
    const pod = treeAt(object, 'spec', 'template', 'spec');
    const isHere = Object.entries(textMapAt(pod, 'nodeSelector')).every(([key, value]) => node.labels[key] === value);
    const folder = textAt(listAt(pod, 'volumes')[0], 'hostPath', 'path');
    return isHere && folder !== undefined ? [`${folder}/containerd-blockfile/scratch`] : [];
  });
}
