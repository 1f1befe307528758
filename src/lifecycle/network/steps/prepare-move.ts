/**
 * Prepares a node for a network that exists only at another place: etcd learns the new address, and the new config is stored for the next boot.
 * The node keeps working on its old network until then.
 */
import { recordPreviousAddress } from '../../../kubernetes/moved-node.ts';
import { triesConfig } from '../../../observe/facts/config-trial.ts';
import { readTalosVersion } from '../../../observe/facts/machine.ts';
import { handoverOf, platformAddressSource } from '../../../observe/facts/node-moves.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import type { Handover } from '../../../observe/machine-config/handover.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { onNode, renderedConfig, type OpenNode } from '../../core/step/change-node.ts';
import { readRunningConfig, sendConfig, TRY_MS, tryConfig } from '../../core/step/send-config.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { ConfigChanges, NodeStep } from '../../core/step/step.ts';
import { refuseIfStaged } from '../../core/step/stored-config.ts';
import { handoverConfig, isAnnounced, nextBootConfig } from '../hand-over.ts';
import { moveMetaAddress } from '../platform-address.ts';
import { nodeNameOf } from './change-network.ts';

type PrepareStep = NodeStep<ConfigChanges & { from: string; to: string; role: NodeSpec['role']; isResumed: boolean }>;

export const prepareMove = defineStep<PrepareStep>({
  kind: 'prepare-move',
  scope: 'node',
  reads: ['stage', 'config', 'configTrial', 'bootId', 'etcd', 'kubernetesNode', 'metaNetwork'],
  readsKubernetes: true,
  deadlineMs: 15 * 60_000,
  sendsConfig: 'other',
  traits: ({ args }) => ({ sends: args.places, needsBackup: args.isResumed ? undefined : 'routine' }),
  outcome: ({ args }) => ({
    goal: 'prepare NODES for another network',
    does: ['stage the new network settings for the next boot'],
    settings: args.changes,
    irreversible:
      'the new network settings cannot be tested here, and a node will not revert them once it has booted with them',
  }),
  describe: ({ node, args }) => `prepare ${node} to boot with ${args.to || 'an address from DHCP'}`,
  judge,
  action: { run: onNode(run, { goesAway: true }) },
});

/** Takes back a prepared move, when the file has the node's old address again. */
export const cancelMove = defineStep<NodeStep<ConfigChanges>>({
  kind: 'cancel-move',
  scope: 'node',
  reads: ['stage', 'config', 'metaNetwork'],
  deadlineMs: 10 * 60_000,
  sendsConfig: 'other',
  traits: ({ args }) => ({ sends: args.places }),
  outcome: ({ args }) => ({ does: ['cancel the prepared move'], settings: args.changes }),
  describe: ({ node }) => `cancel the prepared move of ${node}`,
  judge({ node }, observation) {
    const seen = nodeIn(observation, node);
    if (seen?.facts.config.kind !== 'read') return pending(`${node} to answer`);
    return handoverOf(seen) === undefined ? done(`${node} stays on its network`) : due(`${node} to cancel its move`);
  },
  action: {
    run: onNode(async (step, context, node) => {
      const seen = nodeIn(context.observation, node.name);
      const to = (seen && handoverOf(seen)?.to) ?? '';
      // META goes first, since nothing shows the move once the config is back.
      if (seen !== undefined && platformAddressSource(seen, to) === 'META') await moveMetaAddress(to, node, context);
      await sendConfig(node, await nextBootConfig(step, node, context), 'no-reboot');
    }),
  },
});

function judge(step: PrepareStep, observation: Observation): Judgement {
  const { node: name, args } = step;
  const node = nodeIn(observation, name);
  if (node?.reached.kind !== 'secure') return pending(`${name} to answer`);

  const { config, configTrial, etcd } = node.facts;
  if (config.kind === 'unread' || configTrial.kind === 'unread') return pending(`the config of ${name}`);
  if (args.role === 'controlplane' && valueOf(etcd)?.kind !== 'member') return pending(`etcd on ${name} to answer`);
  if (!hasBegun(step, node))
    return triesConfig(node) ? pending(`${name} to finish trying another config`) : due(`${name} to begin its move`);
  if (args.role === 'controlplane' && !isAnnounced(node, handoverFor(step)))
    return {
      kind: 'pending',
      waitingFor: `etcd to list ${name} at ${args.to}`,
      hint: 'No node was powered off. etcd needs its quorum for this. `ichor status` shows the members.',
      patienceMs: TRY_MS / 2,
    };

  if (!isStored(step, node)) return due(`${name} to stage its new network settings`);
  if (args.from !== args.to && platformAddressSource(node, args.from) === 'META')
    return due(`${name} to store its new address in META`);

  return done(`new network settings staged for the next boot`);
}

function handoverFor({ args: { from, to } }: PrepareStep): Handover {
  return { from, to, isOffline: true };
}

function hasBegun({ args }: PrepareStep, node: NodeObservation): boolean {
  const handover = handoverOf(node);
  return handover?.isOffline === true && handover.to === args.to;
}

function isStored({ args }: PrepareStep, node: NodeObservation): boolean {
  const left = valueOf(node.facts.config)?.differences.filter(({ place = '' }) => args.places.includes(place));
  return handoverOf(node)?.isKept === true && left?.length === 0;
}

async function run(step: PrepareStep, context: StepContext, node: OpenNode): Promise<ActionOutcome | void> {
  const seen = nodeIn(context.observation, node.name);
  if (seen === undefined) return { kind: 'retry', why: `${node.name} to answer` };
  if (!hasBegun(step, seen)) return begin(step, seen, node, context);
  if (isStored(step, seen)) return moveMetaAddress(step.args.from, node, context);

  // Staging also cancels the rollback, so both addresses stay until the node is off.
  const config = await nextBootConfig(step, node, context);
  await node.session.applyConfiguration({ config, mode: 'staged' }, node.options);
}

async function begin(
  step: PrepareStep,
  seen: NodeObservation,
  node: OpenNode,
  context: StepContext,
): Promise<ActionOutcome | void> {
  const { session, options } = node;
  const objects = context.kubernetes?.()?.objects;
  const name = nodeNameOf(seen);
  const bootId = valueOf(seen.facts.bootId);
  if (objects === undefined || name === undefined || bootId === undefined)
    return { kind: 'retry', why: 'the Kubernetes API' };

  const running = await readRunningConfig(node);
  const talos = await readTalosVersion(session, options);
  await refuseIfStaged(node, { running, wanted: renderedConfig(context, node.name), talos });
  const config = await nextBootConfig(step, node, context);
  await session.applyConfiguration({ config, mode: 'staged', dryRun: true }, options);
  await recordPreviousAddress(objects, name, { address: step.args.from, bootId }, options);
  await tryConfig(node, await handoverConfig({ base: running, handover: handoverFor(step), seen }, node, context));
}
