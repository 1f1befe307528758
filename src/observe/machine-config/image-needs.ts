/** Puts the settings that a node's image needs into its config. */
import { fieldsOf, type Fields } from '../../base/record.ts';
import { awaitedEtcFiles } from '../../catalog/extensions/extension.ts';
import { EXTENSIONS } from '../../catalog/extensions/extensions.ts';
import { configValues, documentName } from '../../talos/config-values.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { withAdditions } from './add-missing.ts';
import type { WantedConfig } from './wanted-config.ts';

/** Returns the config unchanged if it lacks nothing. */
export function withImageNeeds(running: string, { config, imageNeeds }: WantedConfig, talos: string): string {
  if (imageNeeds === undefined) return running;
  return withAdditions(running, config, [
    ...imageNeeds(configFormatVersion(running, talos)),
    ...neededFiles(config, talos),
  ]);
}

/** The config documents that provide files which extension services wait for on this Talos version. */
export function neededFiles(config: string, talos: string): readonly Fields[] {
  const names = EXTENSIONS.flatMap((extension) =>
    awaitedEtcFiles(extension, talos).map((file) => `EtcFileConfig/${file}`),
  );
  return (configValues(config) ?? []).filter((document) => names.includes(documentName(document))).map(fieldsOf);
}

/**
 * The Talos version whose config format the node uses. A node upgraded to 1.14 keeps its old format, and Talos rejects a setting given in
 * both.
 */
function configFormatVersion(running: string, talos: string): string {
  return isAtLeastMinor(talos, '1.14') && !/^kind: Kube(Cluster|Network)Config\s*$/m.test(running) ? 'v1.13.0' : talos;
}
