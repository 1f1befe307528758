/** Protects a config that a node has staged for its next boot. */
import { readStoredMachineConfig } from '../../../talos-api/resources/machine-config.ts';
import { canonicalConfig } from '../../../observe/machine-config/canonical.ts';
import { withImageNeeds } from '../../../observe/machine-config/image-needs.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';
import type { OpenNode } from './change-node.ts';
import { refuseDuringTry, stagedConfigError } from './send-config.ts';
import { withInstaller } from '../../../observe/machine-config/edit-config.ts';

interface StagedCheckInput {
  readonly running: string;
  readonly wanted: WantedConfig;
  readonly talos: string;
}

/**
 * Throws if the node has a staged config, which sending another config would discard. A config staged for an upgrade's image is exempt, since
 * it is staged again.
 */
export async function refuseIfStaged(node: OpenNode, { running, wanted, talos }: StagedCheckInput): Promise<void> {
  await refuseDuringTry(node);
  const stored = (await readStoredMachineConfig(node.session, node.options))?.text ?? running;
  if (stored === running || canonicalConfig(stored) === canonicalConfig(running)) return;
  const comparable = (config: string): string => canonicalConfig(withInstaller(config, 'any', talos));
  if ([running, withImageNeeds(running, wanted, talos)].map(comparable).includes(comparable(stored))) return;
  throw stagedConfigError(node.name);
}
