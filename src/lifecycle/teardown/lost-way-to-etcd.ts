/** Says before a reset that the endpoint's control plane will not find etcd again. */
import { isVoter } from '../../observe/facts/node-state.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import { etcdVolumes, moveEndpointHint, onlyWayToEtcd } from '../bring-up/index.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { resetNode } from './steps/reset-node.ts';

/** Extends the plan's warning `endpoint-goes`, if the reset costs the node its etcd data and it can look for the members only at its own address. */
export function withLostWayToEtcd(input: PlanInput, node: string, plan: Plan): Plan {
  const { observation, rendered } = input;
  const seen = nodeIn(observation, node);
  const member = observation.nodes.find((other) => other !== seen && isVoter(other));
  const [reset] = resetNode.among(plan.steps);
  if (seen === undefined || member === undefined || reset === undefined) return plan;

  const { leavesEtcd, systemDisk, lostVolumes } = reset.args;
  const losesEtcd = leavesEtcd === true || systemDisk || etcdVolumes(seen).some((id) => lostVolumes.includes(id));
  if (!losesEtcd || onlyWayToEtcd(input, rendered.get(node)?.config ?? '')?.name !== node) return plan;

  const findings = plan.findings.map((finding) =>
    finding.rule === 'endpoint-goes'
      ? {
          ...finding,
          message: `${finding.message}, and without discovery it cannot join etcd again after the wipe`,
          hint: `Move the endpoint first. ${moveEndpointHint(member.node)}`,
        }
      : finding,
  );

  return { ...plan, findings };
}
