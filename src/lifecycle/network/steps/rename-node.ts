/**
 * Renames a running node by draining it and rebooting it with the new name, which etcd also adopts. Kubernetes creates a second Node, and the
 * old one is deleted once the new one is Ready.
 */
import { IchorError } from '../../../base/errors.ts';
import { readLoad } from '../../../kubernetes/drain/load.ts';
import type { KubernetesSession } from '../../../kubernetes/port.ts';
import { inheritNode } from '../../../kubernetes/renamed-node.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { whyChangeMustWait, whyClusterNotReady } from '../../../observe/facts/holds.ts';
import { belongToSameMachine } from '../../../observe/facts/kubernetes-nodes.ts';
import { nodesInRolloutOrder } from '../../../observe/facts/node-turns.ts';
import {
  nodeIn,
  valueOf,
  type KubernetesNodeObservation,
  type NodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Cluster, NodeSpec } from '../../../spec/model.ts';
import { admit, changeText, storeForBoot } from '../../config/index.ts';
import { changeNode, type OpenNode } from '../../core/step/change-node.ts';
import { factDigests, offerConsent, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import {
  checkNodeHealthy,
  cameUpWithoutConfig,
  recoveryArguments,
  type RecoveryArguments,
} from '../../core/step/node-back.ts';
import { drainAndReboot } from '../../core/step/node-power.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, pending, type Judgement, type ObstacleContext } from '../../core/step/step-kind.ts';
import type { ConfigChanges, NodeStep } from '../../core/step/step.ts';
import { completesControlPlane } from '../../core/step/later-rounds.ts';
import { boundToName } from '../bound-to-name.ts';
import { bootText, type BootChanges } from '../shared-reboot.ts';
import { HOSTNAME_SOURCES } from '../../../talos/settings/rows/network.ts';

type RenameStep = NodeStep<ConfigChanges & BootChanges & RecoveryArguments & { from: string }>;

export const renameNode = defineStep<RenameStep>({
  kind: 'rename-node',
  scope: 'node-and-control-planes',
  reads: ['stage', 'config', 'bootId', 'identity', 'etcd', 'kubernetesNode'],
  readsKubernetes: true,
  // Allows for a drain, a reboot, and waiting for another node's disruption.
  deadlineMs: 60 * 60_000,
  sendsConfig: 'other',
  traits: ({ args }) => ({
    lasts: 'the node gets another name',
    sends: [...args.places, ...(args.bootPlaces ?? [])],
    affectsTraffic: true,
    mayBreakAddons: args.bootPlaces !== undefined,
  }),
  obstacles,
  outcome: ({ node, impact, args }) => ({
    goal: `rename ${args.from} to ${node}`,
    does: impact === 'live' ? [`delete the old Node ${args.from}`] : ['drain', `rename from ${args.from}`, 'reboot'],
    settings: args.bootChanges,
  }),
  describe: (step) => `rename ${step.args.from} to ${step.node}, with a reboot${bootText(step.args)}`,
  judge,
  action: {
    settleMs: 30_000,
    admit,
    run: (step, context) => changeNode(step, context, (node) => run(step, context, node), { goesAway: true }),
  },
});

export function planRenames(draft: Draft): void {
  const { cluster, observation } = draft.input;
  const isReady = whyClusterNotReady(cluster, observation) === undefined;
  if (!isReady && !completesControlPlane(draft)) return;

  for (const node of nodesInRolloutOrder(cluster, observation)) {
    const observed = nodeIn(observation, node.name);
    if (observed?.reached.kind !== 'secure' || draft.barred.has(node.name)) continue;

    const registered = valueOf(observed.facts.kubernetesNode) ?? undefined;
    const former = formerNodeOf(node.name, observation, cluster);
    const from = former?.name ?? registered?.name ?? node.name;
    const mayBegin =
      from !== node.name &&
      nameChanges(observed).length > 0 &&
      whyChangeMustWait(cluster, observation, node.name) === undefined &&
      offerConsent(
        draft,
        'rename',
        node.name,
        `${from} is renamed to ${node.name}, with a drain, a reboot and a new Node`,
      );
    const changes = mayBegin ? nameChanges(observed) : [];
    if (isReady && (former !== undefined || mayBegin)) planNode(draft, { node, observed, from, changes });
  }
}

interface PendingRename {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly from: string;
  readonly changes: readonly ConfigDifference[];
}

function planNode(draft: Draft, { node, observed, from, changes }: PendingRename): void {
  const isLeftOver = changes.length === 0;
  renameNode.add(draft, {
    node: node.name,
    args: {
      from,
      changes: changes.map(changeText),
      places: changes.flatMap(({ place }) => place ?? []),
      ...recoveryArguments(draft.input.cluster, node, observed),
    },
    because: isLeftOver
      ? `it has its new name, and Kubernetes still has the Node ${from}`
      : `it runs as ${from}, and the file calls it ${node.name}`,
    impact: isLeftOver ? 'live' : 'reboot',
    preconditions: ['every control plane is a healthy etcd member', `no volume is bound to the name ${from}`],
    facts: factDigests(draft, observed, ['config', 'kubernetesNode']),
    waitingFor: `${node.name} to be known by its new name`,
    estimateMs: isLeftOver ? ESTIMATES_MS.apply : ESTIMATES_MS.rebootMetal,
  });
}

function nameChanges({ facts }: NodeObservation): readonly ConfigDifference[] {
  return (valueOf(facts.config)?.differences ?? []).filter(
    (difference) => difference.isInert !== true && HOSTNAME_SOURCES.has(difference),
  );
}

/** Finds the machine's Node from before a rename: a NotReady Node of the same machine and installation. */
function formerNodeOf(
  name: string,
  { kubernetes }: Observation,
  cluster: Cluster,
): KubernetesNodeObservation | undefined {
  const nodes = valueOf(kubernetes)?.nodes ?? [];
  const own = nodes.find((node) => node.name === name);
  if (own === undefined || !(own.ready || own.waitsForCni)) return undefined;

  return nodes.find(
    (other) =>
      !other.ready && belongToSameMachine(own, other) && cluster.nodes.every((node) => node.name !== other.name),
  );
}

function judge(step: RenameStep, observation: Observation, before?: Observation): Judgement {
  const name = step.node;
  const node = nodeIn(observation, name);
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(name);
  if (node?.reached.kind !== 'secure')
    return pending(`${name} to answer again`, 'The console of the machine shows the progress.');
  if (valueOf(node.facts.identity)?.hostname !== name)
    return hasRebooted(node, before)
      ? pending(`${name} to take its new name`, 'The node has rebooted. `ichor plan` shows which config it runs.')
      : due(`${name} to reboot with its new name`);

  const registered = valueOf(node.facts.kubernetesNode);
  if (registered?.name !== name) return pending(`the Node ${name} to be registered`);

  const missing = checkNodeHealthy(step, node);
  if (missing !== undefined) return missing;

  const from = step.args.from;
  if (valueOf(observation.kubernetes)?.nodes.some((other) => other.name === from) !== false)
    return due(`the Node ${from} to be deleted`);

  return done(`${from} is now named ${name}`);
}

async function run(step: RenameStep, context: StepContext, node: OpenNode): Promise<ActionOutcome> {
  const seen = nodeIn(context.observation, node.name);
  const session = context.kubernetes?.();
  if (seen === undefined || session === undefined) return { kind: 'retry', why: 'the Kubernetes API' };

  const from = step.args.from;
  if (valueOf(seen.facts.identity)?.hostname === node.name) return takeOver(from, context, session, node.name);

  const [bound] = await obstacles(step, context);
  if (bound !== undefined)
    throw new IchorError('refused', bound.message, bound.hint === undefined ? {} : { hint: bound.hint });

  await storeForBoot(step, context, node);
  return drainAndReboot(node, context);
}

async function takeOver(
  from: string,
  { observation, signal, expireNodes }: StepContext,
  { objects }: KubernetesSession,
  name: string,
): Promise<ActionOutcome> {
  const former = valueOf(observation.kubernetes)?.nodes.find((other) => other.name === from);
  if (former?.ready === true) return { kind: 'retry', why: `Kubernetes to notice that ${from} is gone` };

  try {
    await inheritNode(objects, from, name, { signal });
  } catch (reason) {
    if (reason instanceof IchorError && reason.code === 'world-moved')
      return { kind: 'retry', why: `concurrent writes to the Node ${name} to end` };
    throw reason;
  }

  expireNodes?.();
  return { kind: 'accepted' };
}

async function obstacles(step: RenameStep, context: Omit<ObstacleContext, 'steps'>): Promise<readonly Finding[]> {
  const { kubernetes, confirmed, signal } = context;
  const session = kubernetes?.();
  if (step.impact === 'live' || session === undefined) return [];
  return boundToName({ from: step.args.from, to: step.node }, await readLoad(session, { signal }), confirmed);
}
