/** Gives a running node the planned volume documents of its rendered config. Nothing else of its running config changes. */
import type { ConfigObservation } from '../../observe/facts/observation.ts';
import { wantedForm } from '../../observe/facts/config.ts';
import { withGrow } from '../../observe/machine-config/added-grow.ts';
import { diffConfigs } from '../../observe/machine-config/diff.ts';
import { readDocuments, writeDocuments } from '../../observe/machine-config/documents.ts';
import { renderedConfig, type OpenNode } from '../core/step/change-node.ts';
import { readRunningConfig, refuseIfOthersStaged, sendConfig } from '../core/step/send-config.ts';
import type { StepTools } from '../core/step/step-context.ts';
import { defaultAddedBy, withoutDefaults } from '../../observe/machine-config/new-defaults.ts';
import { readTalosVersion } from '../../observe/facts/machine.ts';

export interface VolumeDocuments {
  /** The documents to replace with the file's version, or to remove if the file has none. All others are unchanged. */
  readonly documents: readonly string[];
  /** Talos' defaults for new clusters that are omitted from this node's config, to match the other nodes. */
  readonly without?: readonly string[];
  /** Those of `documents` whose volumes must grow to reach their size. */
  readonly grows?: readonly string[];
}

export async function sendVolumeDocuments(
  node: OpenNode,
  tools: Pick<StepTools, 'rendered'>,
  { documents, without = [], grows = [] }: VolumeDocuments,
): Promise<void> {
  const running = await readRunningConfig(node);
  // Use the config format that the node runs, which may be that of an older Talos.
  const whole = wantedForm(running, renderedConfig(tools, node.name), []);
  const wanted =
    without.length === 0 ? whole : withoutDefaults(whole, without, await readTalosVersion(node.session, node.options));
  const config = writeDocuments([
    ...readDocuments(running).filter(({ name }) => !documents.includes(name)),
    ...readDocuments(withGrow(wanted, grows)).filter(({ name }) => documents.includes(name)),
  ]);
  if (diffConfigs(running, config).length === 0) return;

  await refuseIfOthersStaged(node);
  await sendConfig(node, config, 'no-reboot');
}

/** Removes the documents, which makes Talos unmount the volumes but keep their partitions. Returns the config that had them. */
export async function removeVolumeDocuments(node: OpenNode, documents: readonly string[]): Promise<string | undefined> {
  const before = await readRunningConfig(node);
  const running = readDocuments(before);
  const kept = running.filter(({ name }) => !documents.includes(name));
  if (kept.length === running.length) return undefined;

  await refuseIfOthersStaged(node);
  await sendConfig(node, writeDocuments(kept), 'no-reboot');
  return before;
}

/** True while the node does not run the documents that `sendVolumeDocuments` would send. */
export function differsIn(
  { differences, growing = [] }: ConfigObservation,
  { documents, without = [], grows = [] }: VolumeDocuments,
): boolean {
  if (grows.some((document) => !growing.includes(document))) return true;
  return differences.some((one) => documents.includes(one.document) && !without.includes(defaultAddedBy(one) ?? ''));
}
