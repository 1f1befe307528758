/** On Talos 1.14, kubelet settings are in KubeletConfig, or in `machine.kubelet` if there are extra mounts. Talos rejects a config with both. */
import { migrateConfig } from '../../talos/migrate/migrate.ts';
import { parseConfig } from './canonical.ts';
import { withSettings } from './diff.ts';
import { isImageOf, kubernetesImages } from './kubernetes-images.ts';
import { nameOfSpelling } from '../../talos/settings/setting.ts';
import { KUBELET_FIELDS } from '../../talos/settings/rows/kubelet.ts';

interface Configs {
  readonly running: string;
  readonly wanted: string;
  readonly talos: string;
}

/** When the kubelet's settings move between field and document, the image and all unchanged settings move too. */
export function withKubeletMoved(changed: string, configs: Configs): string {
  const isDocument = parseConfig(changed).has('KubeletConfig');
  if (isDocument === parseConfig(configs.running).has('KubeletConfig')) return changed;
  const moved = withRunningImage(changed, configs);
  if (!isDocument) return moved;
  const except = migrateConfig(moved, TO_DOCUMENTS).changes.flatMap(({ path }) => (isOfKubelet(path) ? [] : path));
  return migrateConfig(moved, { ...TO_DOCUMENTS, except }).text;
}

export const TO_DOCUMENTS = { from: 'v1.11', to: 'v1.14' } as const;

function isOfKubelet(path: string): boolean {
  return KUBELET_FIELDS.has(nameOfSpelling(path));
}

/** Keeps the running kubelet image, which only a Kubernetes upgrade may change. */
function withRunningImage(changed: string, { running, wanted, talos }: Configs): string {
  const [runs, wants] = [running, wanted].map((config) => kubernetesImages(config).get('kubelet'));
  if (runs === undefined || wants === undefined) return changed;
  return withSettings(changed, wanted.replaceAll(wants, runs), {
    talos,
    takes: (difference) => isImageOf('kubelet', difference),
  });
}
