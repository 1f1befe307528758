/** Decides from an observation what is left to do of a move away from Talos' flannel. */
import type { RunningProduct } from '../../kubernetes/addons/observe.ts';
import { FLANNEL_AGENT, type CniInstaller } from '../../kubernetes/flannel.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';
import { valueOf, type FlannelObservation, type FlannelOnNode } from '../../observe/facts/observation.ts';
import { leavesFlannel, wantsCilium } from '../../observe/observer/flannel.ts';
import { namedCniProduct } from '../../spec/bootstrap/roles.ts';
import { controlPlanes } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { configOf, type Draft, type PlanInput } from '../core/step/draft.ts';

export interface Migration {
  readonly kind: 'migration';
  readonly flannel: FlannelObservation;
  readonly installer: CniInstaller;
  /** The new CNI's name for display. */
  readonly title: string;
  /** The new CNI's agent, once it is installed. */
  readonly agent: RunningProduct | undefined;
  /** Never for a CNI that the user has installed, since that may need kube-proxy. */
  readonly removesProxy: boolean;
  readonly reboots: readonly string[];
}

export type CniChange =
  | Migration
  /** Only the configs change: flannel is gone already, or is the cluster's first CNI. */
  | { readonly kind: 'settings' }
  /** The file asks for flannel again, before another CNI was installed. */
  | { readonly kind: 'cancellation' };

/** Undefined if there is nothing to do, or if no CNI would take flannel's place. */
export function cniChangeOf(draft: Draft): CniChange | undefined {
  const { cluster, observation } = draft.input;
  const flannel = flannelIn(draft.input);
  const agents = (observation.platform && valueOf(observation.platform))?.networkAgents;
  if (flannel?.begun === undefined && isFlannelFirstCni(draft.input)) return { kind: 'settings' };
  if (flannel === undefined || agents === undefined || cluster.network.cni.kind === 'custom') return undefined;

  const others = agents.filter(({ object }) => object !== FLANNEL_AGENT || !flannel.hasAgent);
  const wanted = effectiveConfig(configValues(configOf(draft, controlPlanes(cluster)[0]?.name ?? '')) ?? []).kubernetes;
  if (wanted.cni.kind === 'flannel') return flannel.begun && others.length === 0 ? { kind: 'cancellation' } : undefined;

  const agent = successorAmong(others, flannel, draft.input);
  // The user's own flannel has the same roles, files and links as Talos'.
  const hasOwnFlannel = others.some(({ product }) => product === 'flannel' || product === 'canal');
  if (hasOwnFlannel || (agent === undefined && !wantsCilium(cluster)))
    return flannel.hasAgent ? undefined : { kind: 'settings' };

  const installer = agent === undefined ? 'ichor' : (flannel.begun ?? 'user');
  const reboots = cluster.nodes.map(({ name }) => name).filter((name) => needsReboot(flannel.nodes[name], installer));
  if (flannel.begun === undefined && !flannel.hasAgent && reboots.length === 0) return { kind: 'settings' };

  const title = agent === undefined || agent.product === 'cilium' ? 'Cilium' : agent.product;
  const removesProxy = installer === 'ichor' && !wanted.kubeProxy;
  return { kind: 'migration', flannel, installer, title, agent, removesProxy, reboots };
}

/**
 * The agent that takes flannel's place: the one that the file names, or else one that is seen to carry pods. Its name proves nothing, since
 * several CNIs can also run beside flannel only to enforce policies.
 */
function successorAmong(
  agents: readonly RunningProduct[],
  flannel: FlannelObservation,
  input: PlanInput,
): RunningProduct | undefined {
  const product = namedCniProduct(input.cluster);
  if (product !== undefined) return agents.find((agent) => agent.product === product);
  return flannel.begun !== undefined || hasPodsOffFlannel(flannel, input) ? agents[0] : undefined;
}

/** True if a node has Ready pods on the pod network, and none on flannel's bridge. */
function hasPodsOffFlannel({ nodes, users, hasAgent }: FlannelObservation, { observation }: PlanInput): boolean {
  return Object.entries(nodes).some(([name, state]) => {
    const node = registeredNode(name, observation);
    // Until flannel has started in this boot, the pods' status may be that of the boot before.
    const isOff = state === 'links' || (state === 'nothing' && !hasAgent);
    return isOff && node?.ready === true && users?.hosts?.includes(node.name) === true;
  });
}

/** True if the file asks for flannel, and no Node has a pod network. Talos then creates flannel as soon as its config has it. */
function isFlannelFirstCni({ cluster, observation }: PlanInput): boolean {
  const agents = (observation.platform && valueOf(observation.platform))?.networkAgents;
  if (cluster.network.cni.kind !== 'flannel' || agents?.length !== 0) return false;
  const nodes = valueOf(observation.kubernetes)?.nodes ?? [];
  return nodes.length > 0 && nodes.every(({ waitsForCni }) => waitsForCni);
}

/**
 * Ichor's Cilium takes over the pod range, so flannel's routes must go even where no pod uses them. A user who has moved all pods has a
 * working network. A node that could not be read may need the reboot.
 */
export function needsReboot(state: FlannelOnNode | undefined, installer: CniInstaller): boolean {
  return state === 'links' ? installer === 'ichor' : state !== 'nothing';
}

/** An offline plan has no such observation, and assumes that flannel runs as the configs say. */
function flannelIn({ cluster, observation }: PlanInput): FlannelObservation | undefined {
  if (observation.flannel !== undefined) return valueOf(observation.flannel);
  return leavesFlannel(cluster, observation)
    ? { hasAgent: true, hasObjects: true, hasProxy: true, nodes: {} }
    : undefined;
}

/** The draft for planning add-ons, which are installed only when flannel is gone. */
export function afterFlannel(draft: Draft): Draft {
  const { observation } = draft.input;
  if (observation.platform?.kind !== 'read' || cniChangeOf(draft)?.kind !== 'migration') return draft;
  const { value } = observation.platform;
  const networkAgents = value.networkAgents.filter(({ object }) => object !== FLANNEL_AGENT);
  const platform = { ...observation.platform, value: { ...value, networkAgents } };
  return { ...draft, input: { ...draft.input, observation: { ...observation, platform } } };
}
