/** Waits for nodes that are only starting. An edit would count as their repair, which goes out first and is never taken back. */
import { nodeNames } from '../../../base/node-names.ts';
import { sleep } from '../../../base/system.ts';
import { affects } from '../../../health/run-causes.ts';
import { isStarting } from '../../../observe/facts/node-state.ts';
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { etcdOf } from '../../../observe/inventory/etcd.ts';
import { COMPONENT_FACTS } from '../step/components.ts';
import { isRepair } from '../step/repairs.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Reading, Run } from './operation.ts';

const PAUSE_MS = 5_000;

/** Resolves once the nodes are up, have taken longer than a boot does, or have a fault that the doctor knows. True if the plan is outdated by then. */
export async function awaitStartingNodes(
  { parts, request, signal }: Pick<Run, 'parts' | 'request' | 'signal'>,
  { plan, input }: Reading,
): Promise<boolean> {
  const edits = plan.steps.filter((step) => isRepair(step) && (traitsOf(step).sends ?? []).length > 0);
  if (edits.length === 0 || etcdOf(input.observation).existenceEvidence === undefined) return false;

  let starting: readonly string[] = startingNodes(input.observation).filter((name) =>
    edits.some(({ node }) => node === name),
  );
  let hasWaited = false;

  while (starting.length > 0) {
    const causes = await parts.readCauses?.(signal).catch(() => void signal.throwIfAborted());
    if (causes?.all.some((cause) => affects(cause, starting)) === true) break;

    if (!hasWaited)
      request.onNote?.(`Waiting for ${nodeNames(starting)} to finish starting, so that the change can be tested.`);
    hasWaited = true;
    await sleep(parts.clock, PAUSE_MS, signal);
    starting = startingNodes(
      await parts.observer.observe({ nodes: starting, facts: COMPONENT_FACTS, kubernetes: false }, signal),
    );
  }

  return hasWaited;
}

/** A node whose components all run, and that only lacks a CNI, has started. */
function startingNodes({ nodes, at }: Observation): readonly string[] {
  return nodes.flatMap((seen) => {
    const stage = valueOf(seen.facts.stage);
    const isComing = stage?.stage === 'booting' || laggingComponents(seen).some(({ isRefused }) => !isRefused);
    return isComing && isStarting(stage, valueOf(seen.facts.starts), at) ? seen.node : [];
  });
}
