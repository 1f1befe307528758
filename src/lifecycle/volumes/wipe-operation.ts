/**
 * Empties one volume of one node, leaving it as declared. Rerunning the command finishes an interrupted wipe and skips an empty volume.
 * EPHEMERAL is never empty, so it is wiped every time.
 */
import { plural } from '../../base/plural.ts';
import { nodeIn, valueOf, type ObservedVolume } from '../../observe/facts/observation.ts';
import type { FileEntry } from '../../talos-api/port-node.ts';
import type { Ending, Operation, RunDeps } from '../core/runner/operation.ts';
import { openNode, specOf } from '../core/step/change-node.ts';
import { findWipeTarget, planWipe, type WipeTarget } from './plan-wipe.ts';

/** `volume` is a name such as `data`, `u-data` or `EPHEMERAL`. */
export function wipe({ node, volume }: { readonly node: string; readonly volume: string }): Operation<WipeFacts> {
  return {
    command: 'ichor wipe',
    node,
    sends: 'parts',
    withoutLease: 'runs',
    async read(deps, input, signal) {
      const target = findWipeTarget(input, specOf(input, node), volume);
      const files = target.id === 'EPHEMERAL' ? undefined : await filesOn(deps, node, target.present, signal);
      return { target, isEmpty: files?.length === 0 };
    },
    plan: (input, { target, isEmpty }) => planWipe(input, target, isEmpty),
    end: ({ parts: deps, plan, facts: { target }, signal }) =>
      plan.steps.length === 0
        ? { exit: 0, message: `${target.id} on ${node} is empty, so there is nothing to wipe` }
        : endingOf(deps, target, signal),
  };
}

interface WipeFacts {
  readonly target: WipeTarget;
  readonly isEmpty: boolean;
}

/** Returns undefined if the volume is not mounted or has no file system, or the node does not answer. */
async function filesOn(
  { tools: { reach } }: RunDeps,
  name: string,
  volume: ObservedVolume | undefined,
  signal: AbortSignal,
): Promise<readonly FileEntry[] | undefined> {
  if (volume?.phase !== 'ready' || volume.mountedAt === undefined) return undefined;
  const node = await openNode(name, { reach, signal });
  const files = await node?.session.listFiles(volume.mountedAt, node.options);
  // Every new ext4 file system has `lost+found`.
  return files?.filter(({ path }) => !path.endsWith('/lost+found'));
}

/** Builds the final message from the volume's current state. */
async function endingOf(deps: RunDeps, { node, id }: WipeTarget, signal: AbortSignal): Promise<Ending> {
  const request = { nodes: [node.name], facts: ['volumes'], kubernetes: false } as const;
  const seen = nodeIn(await deps.observer.observe(request, signal), node.name);
  const volume = (seen === undefined ? undefined : valueOf(seen.facts.volumes))?.find((found) => found.id === id);
  if (volume === undefined) return { exit: 0, message: `${id} on ${node.name} was deleted` };

  const files = id === 'EPHEMERAL' ? undefined : await filesOn(deps, node.name, volume, signal);
  const place = volume.location === undefined ? '' : `, on ${volume.location}`;
  if (files === undefined) return { exit: 0, message: `${id} on ${node.name} was recreated${place}` };
  if (files.length === 0) return { exit: 0, message: `${id} on ${node.name} was recreated empty${place}` };

  return {
    exit: 0,
    message: `${id} on ${node.name} was recreated${place}, and ${plural(files.length, 'one entry has', `${files.length} entries have`)} been written to it since`,
  };
}
