/** Restarts the kubelet after an edit that it reads only when it starts, and for which Talos does not restart it. Its pods keep running. */
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { onNode } from '../../core/step/change-node.ts';
import { judgeRestarts, RESTART_FACTS } from '../../core/step/restarts.ts';
import { defineStep, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep, Texts } from '../../core/step/step.ts';
import { endRestart } from '../aftereffects.ts';

type RestartStep = NodeStep<{ settings: Texts; mends?: true }>;

export const restartService = defineStep<RestartStep>({
  kind: 'restart-service',
  scope: 'node',
  reads: ['kubernetesNode', 'bootId', ...RESTART_FACTS],
  readsKubernetes: true,
  deadlineMs: 10 * 60_000,
  traits: ({ args }) => ({
    isRoutine: true,
    completesEdit: true,
    needsComponents: ['kubelet'],
    repairs: args.mends === true,
  }),
  outcome: () => ({ does: ['restart kubelet'], finished: 'kubelet restarted', impliesRestarts: true }),
  describe: ({ node, args }) => `restart the kubelet of ${node} for ${args.settings.join(', ')}`,
  judge,
  action: { run: onNode((_step, _context, { session, options }) => session.serviceRestart('kubelet', options)) },
  afterwards: endRestart('restart-kubelet'),
});

function judge({ node: name, args }: RestartStep, observation: Observation, before?: Observation): Judgement {
  const node = nodeIn(observation, name);
  if (node?.reached.kind !== 'secure') return pending(`${name} to answer`);

  const [now, then] = [node, before && nodeIn(before, name)].map((seen) => seen && valueOf(seen.facts.starts));
  if (now === undefined) return pending(`${name} to report its services`);
  if (then === undefined || (now['kubelet'] !== undefined && now['kubelet'] === then['kubelet']))
    return due(`the kubelet of ${name} to restart`);

  const evidence = `for ${args.settings.join(', ')}`;
  const judgement = judgeRestarts(node, { components: ['kubelet'], before, evidence });
  const kubernetes = valueOf(node.facts.kubernetesNode);
  const isBack = kubernetes?.ready === true || kubernetes?.waitsForCni === true;
  if (judgement.kind !== 'done') return judgement;

  return isBack ? { ...judgement, evidence: `kubelet restarted ${evidence}` } : pending(`Node ${name} to be Ready`);
}
