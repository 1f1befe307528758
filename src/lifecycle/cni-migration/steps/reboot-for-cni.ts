/**
 * Reboots a node, which gives all its pods the new network and clears the old links and rules. Nothing is drained and no gate is checked: pods
 * of old and new nodes cannot reach each other, so evictions, webhooks and storage would wait for ever.
 */
import type { CniInstaller } from '../../../kubernetes/flannel.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { admit } from '../../config/index.ts';
import { onNode } from '../../core/step/change-node.ts';
import { cameUpWithoutConfig, checkNodeHealthy, type RecoveryArguments } from '../../core/step/node-back.ts';
import { sendPower } from '../../core/step/node-power.ts';
import { defineStep, done, due, failed, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { needsReboot } from '../migration.ts';
import { migrationGoal } from './begin-migration.ts';

type RebootStep = NodeStep<RecoveryArguments & { installer: CniInstaller; title: string }>;

export const rebootForCni = defineStep<RebootStep>({
  kind: 'reboot-for-cni',
  scope: 'node-and-control-planes',
  reads: ['stage', 'bootId', 'etcd', 'kubernetesNode', 'apiServer'],
  readsKubernetes: true,
  readsPlatform: true,
  deadlineMs: 45 * 60_000,
  traits: () => ({ drains: false, continuesOutage: true, rebootsAlone: true, needsComponents: ['etcd', 'kubelet'] }),
  describe: ({ node, args }) => `reboot ${node} to move its pods to ${args.title}`,
  outcome: ({ args }) => ({ goal: migrationGoal(args.title), does: ['reboot without a drain'] }),
  judge,
  action: {
    settleMs: 30_000,
    admit,
    run: onNode((_, context, node) => sendPower(node, context, { kind: 'reboot' }), { goesAway: true }),
  },
});

function judge(step: RebootStep, observation: Observation, before?: Observation): Judgement {
  const { node: name, args } = step;
  const node = nodeIn(observation, name);
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(name);
  if (node?.reached.kind !== 'secure')
    return pending(`${name} to answer again`, 'The console of the machine shows the progress.');

  const stage = valueOf(node.facts.stage)?.stage;
  if (stage !== 'running') return pending(`${name} to finish ${stage ?? 'booting'}`);

  const state = (observation.flannel && valueOf(observation.flannel))?.nodes[name];
  if (state === undefined) return pending(`the Kubernetes API, and ${name} to report its pod network`);
  if (!needsReboot(state, args.installer)) return checkNodeHealthy(step, node) ?? done('all pods moved off flannel');
  if (!hasRebooted(node, before)) return due(`${name} to reboot`);

  return failed(
    `${name} has rebooted, and flannel has started on it again`,
    'Something else installs flannel: `kubectl get daemonsets -A` shows it. Remove it there, and run this again.',
  );
}
