/**
 * Writes down which installer a node runs, while that can be seen. The proof does not last: the next reboot ends the first boot of an image, and
 * an upgrade changes the installer in the config before the node runs it. Errors are ignored, since without the record a change of installer
 * just needs consent.
 */
import { isContainer } from '../../catalog/platforms.ts';
import { isCustomInstaller } from '../../images/same-installer.ts';
import { installerRecord, installerState, recordedInstaller } from '../../observe/facts/installer.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import { nodeImageDrift } from '../config/index.ts';
import type { WantedImage } from '../../images/drift.ts';
import type { Run } from '../core/runner/operation.ts';
import type { StepTools } from '../core/step/step-context.ts';
import type { NodeStep } from '../core/step/step.ts';
import type { InstallerRecord } from '../../kubernetes/installer-record.ts';
import { recordInstaller } from './record-installer.ts';

/** Call it before a run's steps, and at its end. */
export async function recordInstallers({ parts, input: { cluster, observation, images }, signal }: Run): Promise<void> {
  for (const { name } of cluster.nodes.filter((node) => !isContainer(node))) {
    const wanted = images?.get(name);
    const seen = nodeIn(observation, name);
    const record = wanted && seen && (confirmedRecord(seen) ?? firstRecord(seen, wanted));
    if (record === undefined) continue;
    await recordInstaller({ ...parts.tools, observation, signal }, name, record).catch(() => signal.throwIfAborted());
  }
}

/** Ends a step that has waited for the first boot of an image. */
export async function confirmInstaller(
  { node }: NodeStep,
  tools: StepTools,
  isDone: boolean,
  observation?: Observation,
): Promise<readonly string[]> {
  const seen = isDone ? observation && nodeIn(observation, node) : undefined;
  const record = seen && confirmedRecord(seen);
  if (observation !== undefined && record !== undefined)
    await recordInstaller({ ...tools, observation }, node, record).catch(() => undefined);
  return [];
}

/** The record of an upgrade whose image the node has booted, and keeps. */
function confirmedRecord(seen: NodeObservation): InstallerRecord | undefined {
  const record = installerRecord(seen);
  const image = recordedInstaller(seen);
  const isKept = image !== undefined && valueOf(seen.facts.mayFallBack) === false;
  return record?.writtenIn !== undefined && isKept ? { image, talos: record.talos } : undefined;
}

/** The record of a node for which the file names a custom installer. */
function firstRecord(seen: NodeObservation, wanted: WantedImage): InstallerRecord | undefined {
  const talos = valueOf(seen.facts.talos);
  if (talos === undefined || installerRecord(seen) !== undefined || !isCustomInstaller(wanted.installer))
    return undefined;

  const state = installerState(seen, wanted.installer);
  if (state?.verdict === 'differs') return { image: state.from, talos };

  const runsIt = state?.verdict === 'same' && nodeImageDrift(seen, wanted).kind === 'same';
  return runsIt ? { image: wanted.installer, talos } : undefined;
}
