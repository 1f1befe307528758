/**
 * Bootstraps etcd once in the life of a cluster, on the control plane that `etcdStarters` prefers. Before the step acts, a single observation must cover
 * every control plane and show that none has etcd data or is a member.
 */
import { IchorError } from '../../../base/errors.ts';
import { groupBy, nodesInProse } from '../../../base/node-names.ts';
import { hasLeftEtcd } from '../../../observe/facts/node-state.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import { changeNode, openNode, type OpenNode } from '../../core/step/change-node.ts';
import type { StepContext, ActionOutcome } from '../../core/step/step-context.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { type NodeStep, type Step, type Texts } from '../../core/step/step.ts';
import { defineStep, done, due, GO, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import { confirmText, type ConsentToken } from '../../core/consent/consent.ts';
import { readMembership } from '../../../observe/facts/etcd-membership.ts';

/** `confirmed` lists the control planes that the user has declared permanently lost. With `lacksConsent`, the step may only find etcd, and not start it. */
export type BootstrapArguments = { controlPlanes: Texts; confirmed: Texts; lacksConsent?: true };

type BootstrapStep = NodeStep<BootstrapArguments>;

export const bootstrapEtcd = defineStep<BootstrapStep>({
  kind: 'bootstrap-etcd',
  scope: 'control-planes',
  reads: ['stage', 'etcd', 'bootId'],
  // Talos tries for 20 minutes to pull etcd's image.
  deadlineMs: 30 * 60_000,
  traits: () => ({ startsEtcd: 'empty', needsComponents: ['etcd'] }),
  outcome: ({ node }) => ({
    change: 'add',
    isOfCluster: true,
    does: [`bootstrap etcd on ${node}`],
    finished: 'etcd bootstrapped',
    next: 'ichor kubeconfig',
  }),
  describe: (step) => `bootstrap etcd on ${step.node}`,
  judge,
  action: {
    admit: admitBootstrap,
    run: (step, context) => bootstrapOnce(step, context, ({ session, options }) => session.bootstrap({}, options)),
  },
});

/** Calls Bootstrap unless a control plane is still handling an earlier call from any client. */
export function bootstrapOnce(
  step: BootstrapStep,
  context: StepContext,
  call: (node: OpenNode) => Promise<void>,
): Promise<ActionOutcome> {
  return changeNode(step, context, async (node) => {
    const hasFailed = etcdServiceFailure(nodeIn(context.observation, node.name)) !== undefined;
    if (!hasFailed && (await hasReceivedBootstrap(node)))
      return context.report(`${node.name} has already received a bootstrap request`);

    const earlier = await findEarlierStarter(step, context);
    if (earlier !== undefined)
      return context.report(`${earlier} has already received a bootstrap request, and starts etcd`);

    await call(node).catch((reason: unknown) => {
      if (!isTalosError(reason, 'already-exists')) throw reason;
    });
  });
}

/** An interrupted run may have chosen another control plane, whose etcd has no data until its image is pulled. A second call would split the cluster. */
async function findEarlierStarter(step: BootstrapStep, context: StepContext): Promise<string | undefined> {
  for (const name of step.args.controlPlanes) {
    const seen = nodeIn(context.observation, name);
    if (name === step.node || seen?.reached.kind !== 'secure') continue;
    if (etcdServiceFailure(seen) !== undefined || hasLeftEtcd(seen)) continue;

    const other = await openNode(name, context);
    if (other === undefined)
      throw new IchorError('unreachable', `${name} has stopped answering, so it may be starting etcd`, {
        hint: 'etcd was not started. Run this again when all control planes answer.',
      });

    if (await hasReceivedBootstrap(other)) return name;
  }

  return undefined;
}

/** Before Talos 1.15, only the log shows an earlier call until etcd runs, and a second call would cancel the pull of its image. */
async function hasReceivedBootstrap({ session, options }: OpenNode): Promise<boolean> {
  const membership = await readMembership(session, options);
  if (membership !== undefined) return membership.isStarting;

  for await (const line of session.logs({ id: 'machined' }, options))
    if (line.includes('Bootstrap requested')) return true;
  return false;
}

function startText({ node }: Step): string {
  return `etcd on ${node} to start (after pulling its image)`;
}

function etcdServiceFailure(node: NodeObservation | undefined): string | undefined {
  const etcd = node === undefined ? undefined : valueOf(node.facts.etcd);
  return etcd?.kind === 'none' && etcd.service === 'Failed' ? (etcd.problem ?? 'no reason given') : undefined;
}

function judge(step: BootstrapStep, observation: Observation, before?: Observation, accepted = 0): Judgement {
  const node = nodeIn(observation, step.node);
  const etcd = node === undefined ? undefined : valueOf(node.facts.etcd);
  if (etcd?.kind === 'member' && !etcd.self.learner) {
    return etcd.healthy
      ? done(`etcd member ${etcd.self.id} is healthy`)
      : pending(`etcd on ${step.node} to become healthy`);
  }

  const elsewhere = observation.nodes.find(
    (other) => other.node !== step.node && valueOf(other.facts.etcd)?.kind === 'member',
  );
  if (elsewhere) return done(`etcd is already running on ${elsewhere.node}, so ${step.node} joins it`);
  if (etcd?.kind === 'silent')
    return pending(
      `etcd on ${step.node} to answer (${etcd.why})`,
      `\`ichor status --node ${step.node}\` shows the state of its etcd service.`,
    );

  if (step.args.lacksConsent && admitBootstrap(step, observation).kind === 'go')
    return { kind: 'replan', why: 'no control plane has etcd data, and an empty cluster needs your consent' };

  const failure = etcdServiceFailure(node);
  if (failure !== undefined)
    return due(
      `etcd on ${step.node} to start again; it failed: ${failure}`,
      `\`ichor status --node ${step.node}\` shows the state of its etcd service.`,
    );

  // A node forgets a Bootstrap when it reboots.
  const isInProgress = accepted > 0 && !(node !== undefined && hasRebooted(node, before));
  return (isInProgress ? pending : due)(startText(step));
}

/** Decides whether the observed state allows a bootstrap. The planner and the invariants also call this. */
export function admitBootstrap(step: BootstrapStep, observation: Observation): Admission {
  const confirmed = new Set(step.args.confirmed);
  const unknown = new Map<string, string>();

  for (const name of step.args.controlPlanes) {
    const node = nodeIn(observation, name);
    const presence = etcdPresence(node);

    // Never create a second etcd cluster. The step is done once the existing one answers.
    if (presence.kind === 'has-etcd')
      return {
        kind: 'wait',
        waitingFor: `etcd on ${name} to answer (${presence.why})`,
        hint: `\`ichor status --node ${name}\` shows the state of its etcd service.`,
      };

    if (presence.kind === 'unknown' && !confirmed.has(name)) unknown.set(name, presence.why);
  }

  if (unknown.size > 0) {
    const groups = [...groupBy(unknown, ([, why]) => why)].map(
      ([why, alike]) => `${nodesInProse(alike.map(([name]) => name))} (${why})`,
    );

    return {
      kind: 'wait',
      waitingFor: `confirmation that there is no etcd data on ${groups.join(', ')}`,
      hint: unknownEtcdHint([...unknown.keys()], observation),
    };
  }

  const first = nodeIn(observation, step.node);
  if (first?.reached.kind !== 'secure') return wait(`${step.node} to run its config`);

  const stage = valueOf(first.facts.stage)?.stage;
  if (stage === undefined) return wait(`${step.node} to report its stage`);

  // Another program reboots, upgrades or resets the node: a call now would be lost.
  if (!STEADY_STAGES.has(stage)) return wait(`${step.node}, which is ${stage}, to run again`);

  return GO;
}

/** Offers `forget` only for nodes that do not run their config. The others are not gone, and can tell what holds them back. */
function unknownEtcdHint(names: readonly string[], observation: Observation): string {
  const absent = names.filter((name) => nodeIn(observation, name)?.reached.kind !== 'secure');
  if (absent.length === 0)
    return 'Talos starts etcd once the node has its volumes, its network and the time. `ichor doctor` shows what is missing.';
  const tokens = absent.map((name): ConsentToken => `forget:${name}`);
  return `A control plane that does not answer may hold this cluster's etcd data. Bring it back, or if it is gone for good, add ${confirmText(tokens)}.`;
}

const STEADY_STAGES = new Set(['booting', 'running']);

type EtcdPresence =
  | { readonly kind: 'no-etcd' }
  | { readonly kind: 'has-etcd'; readonly why: string }
  | { readonly kind: 'unknown'; readonly why: string };

function etcdPresence(node: NodeObservation | undefined): EtcdPresence {
  if (node === undefined) return { kind: 'unknown', why: 'not observed' };

  const reached = node.reached;
  if (reached.kind !== 'secure' && reached.kind !== 'maintenance') return { kind: 'unknown', why: reached.why };

  const etcd = node.facts.etcd;
  if (etcd.kind === 'unread') return { kind: 'unknown', why: etcd.why };
  if (etcd.value.kind === 'none') return { kind: 'no-etcd' };

  return { kind: 'has-etcd', why: etcd.value.kind === 'member' ? `member ${etcd.value.self.id}` : etcd.value.why };
}
