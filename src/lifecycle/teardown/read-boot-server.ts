/** Asks whether a boot server will hear of a wipe. */
import type { RunDeps } from '../core/runner/operation.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { needsSharedBootServer } from './reachability-after-wipe.ts';

/** Sets `hasBootServer` if a node whose system disk is wiped depends on it. `only` names the node if just one is wiped. */
export async function withBootServer(
  { tools }: RunDeps,
  input: PlanInput,
  only: string | undefined,
  signal: AbortSignal,
): Promise<PlanInput> {
  const wiped = input.cluster.nodes.filter(({ name }) => (only ?? name) === name);
  if (!wiped.some((node) => needsSharedBootServer(node))) return input;
  // A journal that cannot be written would not carry the wipe to a server either.
  const hasBootServer = await tools.bootServers?.isRunning?.(signal).catch(() => false);
  signal.throwIfAborted();
  return { ...input, hasBootServer };
}
