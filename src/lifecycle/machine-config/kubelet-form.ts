/** On Talos 1.14 the settings of the kubelet are in KubeletConfig or, for extra mounts, in `machine.kubelet`. Talos refuses both side by side. */
import { parseConfig } from './canonical.ts';
import { withSettings } from './diff.ts';
import { isImageOf, kubernetesImages } from './kubernetes-images.ts';

interface Configs {
  readonly running: string;
  readonly wanted: string;
  readonly talos: string;
}

/** When the settings move to the other place, the running image moves with them. Only an upgrade of Kubernetes changes its version. */
export function withKubeletImageMoved(changed: string, { running, wanted, talos }: Configs): string {
  if (parseConfig(changed).has('KubeletConfig') === parseConfig(running).has('KubeletConfig')) return changed;
  const [runs, wants] = [running, wanted].map((config) => kubernetesImages(config).get('kubelet'));
  if (runs === undefined || wants === undefined) return changed;
  return withSettings(changed, wanted.replaceAll(wants, runs), {
    talos,
    takes: (difference) => isImageOf('kubelet', difference),
  });
}
