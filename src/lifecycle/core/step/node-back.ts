/** Checks that a disrupted node has recovered: it is back in etcd and Kubernetes, is schedulable, and its API server serves. */
import type { Cluster, NodeSpec } from '../../../spec/model.ts';
import { hasReportedInBoot } from '../../../observe/facts/kubernetes.ts';
import { valueOf, type FactName, type NodeObservation } from '../../../observe/facts/observation.ts';
import { etcdText, isVoter, readyWait } from '../../../observe/facts/node-state.ts';
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';
import { shellWord } from '../../../base/shell-word.ts';
import type { Step } from './step.ts';
import { pending, type Judgement } from './step-kind.ts';

/** Holds the node's state before the disruption, which it must reach again. */
export interface ExpectedNodeState {
  readonly isVoter: boolean;
  /** The Node is Ready, or lacks only a CNI in a cluster without one. */
  readonly isReady: boolean;
  readonly mayWaitForCni: boolean;
  /** The node was already cordoned, and stays cordoned. */
  readonly isCordoned: boolean;
}

/** Returns undefined once the node has recovered. */
export function checkRecovered(node: NodeObservation, place: ExpectedNodeState): Judgement | undefined {
  const stage = valueOf(node.facts.stage);
  if (stage?.stage !== 'running') return pending(`${node.node} to finish ${stage?.stage ?? 'booting'}`);
  if (place.isVoter && !isVoter(node)) return pending(`${node.node} to be a healthy etcd member (${etcdText(node)})`);
  if (!place.isReady) return undefined;

  const kubernetes = valueOf(node.facts.kubernetesNode);
  const waitsForCni = place.mayWaitForCni && kubernetes?.waitsForCni === true;
  if (kubernetes == null || !(kubernetes.ready || waitsForCni)) return pending(readyWait(node));

  const bootId = valueOf(node.facts.bootId);
  if (bootId !== undefined && kubernetes.bootId !== undefined && !hasReportedInBoot(kubernetes, bootId))
    return pending(`the kubelet of ${node.node} to report after the reboot`);
  if (!stage.ready && !waitsForCni) return pending(`Talos on ${node.node} to be ready`);

  const apiServer = place.isVoter ? checkApiServer(node) : undefined;
  if (apiServer !== undefined) return apiServer;

  // Ignore Ichor's own cordon, which is removed last.
  if (kubernetes.schedulable || kubernetes.cordonedBy !== undefined || place.isCordoned) return undefined;

  return pending(
    `Node ${node.node} to be uncordoned`,
    'Talos removes its own cordon at boot. If somebody else set it, `kubectl uncordon` removes it.',
  );
}

/**
 * The facts by which a control plane's API server is judged. The engine reads them for every step that
 * reboots one.
 */
export const API_SERVER_FACTS: readonly FactName[] = ['apiServer', 'notInEffect'];

/** After a boot, Talos and the Node are ready before the API server has started. Its pod decides if `/readyz` is out of reach. */
function checkApiServer(node: NodeObservation): Judgement | undefined {
  if (valueOf(node.facts.apiServer)?.isReady === true) return undefined;
  const lagging = laggingComponents(node).find(({ part }) => part === 'kube-apiserver');
  if (lagging === undefined) return undefined;
  const hint = `\`ichor logs ${shellWord(node.node)} kube-apiserver\` shows its log.`;
  return pending(`the API server of ${node.node} to serve (${lagging.why})`, hint);
}

export type RecoveryArguments = { role: NodeSpec['role']; cni: string; cordoned: boolean };

/** Captures a healthy node's state before a disruption, for `checkNodeHealthy` to compare afterwards. */
export function recoveryArguments(
  { network }: Pick<Cluster, 'network'>,
  { role }: Pick<NodeSpec, 'role'>,
  { facts }: NodeObservation,
): RecoveryArguments {
  const registered = valueOf(facts.kubernetesNode);
  return {
    role,
    // With `cni: none`, a Node that lacks only a CNI counts as recovered, unless it had a working CNI before.
    cni: registered?.ready === true && network.cni.kind === 'none' ? 'runs' : network.cni.kind,
    // Someone else's cordon is preserved.
    cordoned: registered?.schedulable === false && registered.cordonedBy === undefined,
  };
}

/** Returns undefined once the node is fully healthy for its role. */
export function checkNodeHealthy({ args }: Step<RecoveryArguments>, node: NodeObservation): Judgement | undefined {
  return checkRecovered(node, {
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
    message: `${node} came up without its config, in maintenance mode`,
    hint: 'The node could not find or read its STATE partition. Its console shows why. `ichor apply` sends the config again.',
  };
}

/** The boot menu has entries that wipe the disk. They are next to the normal entries and show the same version. */
export const BOOT_MENU =
  'In the boot menu, choose the entry with only a Talos version. After an upgrade there are two such entries. Never choose one that says "Reset", because that wipes the node.';
