/** Builds the plan for a command on one node, starting with the cleanup after killed runs. */
import { IchorError } from '../../../base/errors.ts';
import { knownIpsIn } from '../../../observe/facts/known-ips.ts';
import { isTarget } from '../../../observe/inventory/inventory.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import { controlPlaneAtEndpoint } from '../../../spec/etcd-starter.ts';
import type { Finding } from '../../../spec/finding.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { afterLeftovers, planLeftovers } from '../precautions/leftovers.ts';
import { passGates } from '../precautions/pass-gates.ts';
import { draftOf, type Draft, type PlanInput } from '../step/draft.ts';
import { planOf } from './finish-plan.ts';
import { countsTowardDisruptionLimit } from './invariants.ts';
import type { Plan } from './plan.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

/** `add` adds the command's own steps, and returns its findings or adds them to the draft. `isForGood` means that the node leaves the cluster. */
export function planOnNode(
  input: PlanInput,
  node: string,
  add: (draft: Draft) => readonly Finding[] | void,
  { isForGood = false } = {},
): Plan {
  const draft = draftOf(input);
  const answers = isTarget(draft.inventory.binding(node));

  // Keep the cordon of a node that an interrupted removal drained and powered off: its Node is deleted next.
  planLeftovers(draft, isForGood && !answers ? [node] : []);
  const findings = [...endpointFindings(input, node, { isForGood, answers }), ...(add(draft) ?? []), ...draft.findings];

  // Skip this node's overdue gates, since the command may be its repair. Skip all overdue gates if nothing is disrupted.
  const isGated = draft.steps.some((step) => countsTowardDisruptionLimit(step, input.observation));
  const needless = passGates.among(draft.steps).filter((step) => !isGated || step.node === node);
  const steps = draft.steps.filter((step) => !needless.some(({ id }) => id === step.id));
  return planOf({ ...draft, steps: [...afterLeftovers({ ...draft, steps })], findings });
}

/**
 * Refuses to remove a reachable node whose address is the cluster endpoint. An unreachable node is exempt, since the endpoint cannot be changed
 * while a node is down.
 */
function endpointFindings(
  { cluster, observation }: PlanInput,
  node: string,
  { isForGood, answers }: { readonly isForGood: boolean; readonly answers: boolean },
): readonly Finding[] {
  const { host } = cluster.endpoint;
  if (controlPlanes(cluster).length < 2 || controlPlaneAtEndpoint(cluster, knownIpsIn(observation))?.name !== node)
    return [];

  const message = `${node} is the endpoint ${host}, so without it no kubeconfig can reach the cluster`;
  const hint = 'Set `endpoint` to a VIP or another control plane, and run `ichor apply`.';
  if (isForGood && answers)
    throw new IchorError('refused', message, { hint: `${NOTHING_CHANGED} ${hint} Then remove it.` });

  return [{ ...byRule('endpoint-goes'), message, hint: isForGood ? hint : undefined, node }];
}
