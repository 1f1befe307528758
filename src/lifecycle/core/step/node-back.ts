/** Whether a node that was away has its place again: etcd, Kubernetes, and pods may be put on it. */
import type { Cluster, NodeSpec } from '../../../spec/model.ts';
import { isOfBoot } from '../../../observe/facts/kubernetes.ts';
import { valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { etcdText, isVoter, readyWait } from '../../../observe/facts/node-state.ts';
import type { Step } from './step.ts';
import { pending, type Judgement } from './step-kind.ts';

/** The state that it had before, and must have again. */
export interface NodePlace {
  readonly isVoter: boolean;
  /** Its Node is Ready, or waits for nothing but a CNI where the cluster has none. */
  readonly isReady: boolean;
  readonly mayWaitForCni: boolean;
  /** It was cordoned before: that stays. */
  readonly isCordoned: boolean;
}

/** Undefined when it has its place. */
export function awaitPlace(node: NodeObservation, place: NodePlace): Judgement | undefined {
  const stage = valueOf(node.facts.stage);
  if (stage?.stage !== 'running') return pending(`${node.node} to finish ${stage?.stage ?? 'booting'}`);
  if (place.isVoter && !isVoter(node)) return pending(`${node.node} to be a healthy voter (${etcdText(node)})`);
  if (!place.isReady) return undefined;
  const kubernetes = valueOf(node.facts.kubernetesNode);
  const waitsForCni = place.mayWaitForCni && kubernetes?.waitsForCni === true;
  if (kubernetes == null || !(kubernetes.ready || waitsForCni)) return pending(readyWait(node));
  const bootId = valueOf(node.facts.bootId);
  if (bootId !== undefined && kubernetes.bootId !== undefined && !isOfBoot(kubernetes, bootId))
    return pending(`the kubelet of ${node.node} to speak up after the reboot`);
  if (!stage.ready && !waitsForCni) return pending(`Talos on ${node.node} to be ready`);
  // Ichor's own cordon is taken back when all else is well.
  if (kubernetes.schedulable || kubernetes.cordonedBy !== undefined || place.isCordoned) return undefined;
  return pending(
    `Node ${node.node} to be uncordoned`,
    'Talos removes its own cordon at boot. If somebody else set it, `kubectl uncordon` removes it.',
  );
}

export type PlaceArguments = { role: NodeSpec['role']; cni: string; cordoned: boolean };

/** The facts that a step remembers about a healthy node before it disrupts it: `awaitHealthyPlace` reads them. */
export function placeArguments(
  { network }: Pick<Cluster, 'network'>,
  { role }: Pick<NodeSpec, 'role'>,
  { facts }: NodeObservation,
): PlaceArguments {
  const registered = valueOf(facts.kubernetesNode);
  return {
    role,
    // With `cni: none` a Node may wait for a CNI afterwards, unless one runs there already.
    cni: registered?.ready === true && network.cni.kind === 'none' ? 'runs' : network.cni.kind,
    // A cordon of somebody else stays.
    cordoned: registered?.schedulable === false && registered.cordonedBy === undefined,
  };
}

/** Undefined when it has everything that a healthy node has. */
export function awaitHealthyPlace({ args }: Step<PlaceArguments>, node: NodeObservation): Judgement | undefined {
  return awaitPlace(node, {
    isVoter: args.role === 'controlplane',
    isReady: true,
    mayWaitForCni: args.cni === 'none',
    isCordoned: args.cordoned,
  });
}

export function cameUpWithoutConfig(node: string): Judgement {
  return {
    kind: 'failed',
    code: 'failed',
    message: `${node} is in maintenance: it came up without its config`,
    hint: 'Its STATE partition was not found or not read; the console says why. `ichor apply` sends the config again.',
  };
}

/** The entries that wipe the disk stand beside the good ones, and carry the same version. */
export const BOOT_MENU =
  'In its boot menu, take the entry with only a Talos version; after an upgrade there are two. Never take one that says "Reset": it wipes the node.';
