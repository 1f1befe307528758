/** Records the edits that Tailscale has ignored, so that later plans do not say that the node matches the file. */
import { messageOf } from '../../base/errors.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { keptFlagsPatch } from '../../observe/facts/tailscale-record.ts';
import { flagsKeptIn } from '../../observe/machine-config/tailscale-state.ts';
import type { StepContext } from '../core/step/step-context.ts';

/** Call it once the node has taken `config`. A failure is only reported, since the edit is made either way. */
export async function recordIgnoredEdits(
  name: string,
  configs: Readonly<Record<'running' | 'config', string>>,
  context: StepContext,
): Promise<void> {
  const seen = nodeIn(context.observation, name);
  const node = seen && valueOf(seen.facts.kubernetesNode);
  const before = node?.tailscaleKept ?? {};
  const kept = flagsKeptIn(configs, before, context.digest);
  if (JSON.stringify(kept) === JSON.stringify(before)) return;

  const unrecorded = `later plans will not know which edits Tailscale on ${name} has ignored`;
  const objects = context.kubernetes?.()?.objects;
  if (!node || objects === undefined) return context.report(`${unrecorded}: its Node could not be read`);

  try {
    const address = { apiVersion: 'v1', plural: 'nodes', name: node.name };
    await objects.merge(address, keptFlagsPatch(kept, node.machineId), {});
    context.expireNodes?.();
  } catch (reason) {
    context.report(`${unrecorded}: ${messageOf(reason)}`);
  }
}
