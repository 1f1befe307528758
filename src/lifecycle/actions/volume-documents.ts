/** Gives a running node the volume documents of its rendered config. Nothing else of its running config changes. */
import { isVolumeDocument } from '../../images/disks/volume-documents.ts';
import { wantedForm } from '../../observe/facts/config.ts';
import { diffConfigs } from '../../observe/machine-config/diff.ts';
import { readDocuments, writeDocuments } from '../../observe/machine-config/documents.ts';
import { renderedConfig, type OpenNode } from './change-node.ts';
import { readRunningConfig, sendConfig } from './send-config.ts';
import type { StepTools } from './step-context.ts';

export interface VolumeDocuments {
  /** Documents that stay as they run: their volumes would have to be made anew. */
  readonly keeps: readonly string[];
  /** Documents that the node is not to have for now. */
  readonly without?: readonly string[];
}

export async function sendVolumeDocuments(
  node: OpenNode,
  tools: Pick<StepTools, 'rendered'>,
  documents: VolumeDocuments,
): Promise<void> {
  const running = await readRunningConfig(node);
  // A node that came up with an older Talos is judged by what that version has of its own.
  const wanted = wantedForm(running, renderedConfig(tools, node.name), []);
  const config = withVolumes(running, wanted, documents);
  if (diffConfigs(running, config).length > 0) await sendConfig(node, config, 'no-reboot');
}

function withVolumes(running: string, rendered: string, { keeps, without = [] }: VolumeDocuments): string {
  const kept = readDocuments(running).filter(({ name }) => !isVolumeDocument(name) || keeps.includes(name));
  const added = readDocuments(rendered).filter(
    ({ name }) => isVolumeDocument(name) && !keeps.includes(name) && !without.includes(name),
  );
  return writeDocuments([...kept, ...added]);
}
