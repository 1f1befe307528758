/** Defines the components of a node that a change can break, what each depends on, and whether an observation shows it healthy. */
import { STATIC_POD_COMPONENTS } from '../../../observe/facts/static-pods.ts';
import { isVoter } from '../../../observe/facts/node-state.ts';
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';
import { valueOf, type FactName, type NodeObservation } from '../../../observe/facts/observation.ts';
import { rebootsNode } from '../plan/disruption-order.ts';
import { RESTART_FACTS } from './restarts.ts';
import { traitsOf } from './step-kind.ts';
import type { Step, Texts } from './step.ts';

/** These two are named like a service, so that one rule covers them too. */
export const BOOT = 'the boot';
export const NODE = 'the Node';

/** All of them come from the Talos API. The Node is judged only by an observation that has it anyway. */
export const COMPONENT_FACTS: readonly FactName[] = ['stage', 'bootId', ...RESTART_FACTS];

const API_SERVER_NEEDS = ['cri', 'kubelet', 'etcd'];
const NEEDS: Readonly<Record<string, Texts>> = {
  kubelet: ['cri'],
  etcd: ['cri'],
  'kube-apiserver': API_SERVER_NEEDS,
  'kube-controller-manager': [...API_SERVER_NEEDS, 'kube-apiserver'],
  'kube-scheduler': [...API_SERVER_NEEDS, 'kube-apiserver'],
  [NODE]: ['cri', 'kubelet'],
  [BOOT]: ['cri', 'kubelet'],
};

/** Each comes after those that it needs. */
export const CORE_COMPONENTS: Texts = [...API_SERVER_NEEDS, ...STATIC_POD_COMPONENTS];

export type ComponentState =
  | { readonly kind: 'healthy' }
  | { readonly kind: 'down'; readonly why: string }
  /** The node does not have it, or the observation does not tell. */
  | { readonly kind: 'absent' };

const HEALTHY: ComponentState = { kind: 'healthy' };
const ABSENT: ComponentState = { kind: 'absent' };

/** Returns the components that start anew with the step's config or image, each after those that it needs. */
export function componentsRestartedBy(step: Step): Texts {
  const { sends = [], upgrades, completesEdit, sharesOutage, followsBoot, needsComponents = [] } = traitsOf(step);
  const bringsChange = sends.length > 0 || upgrades !== undefined || completesEdit === true;
  if (!bringsChange || step.node === undefined || sharesOutage === true || followsBoot === true) return [];

  if (rebootsNode(step)) return [...CORE_COMPONENTS, NODE, BOOT];

  return [
    ...CORE_COMPONENTS.filter((name) => needsComponents.includes(name)),
    ...needsComponents.filter((name) => name.startsWith('ext-')),
    ...(needsComponents.includes('kubelet') ? [NODE] : []),
  ];
}

/**
 * Also returns those that may go down with them: the kubelet with containerd, the static pods with a kubelet that no longer admits them,
 * and the controllers with their API server.
 */
export function componentsAffectedBy(step: Step): Texts {
  const restarted = componentsRestartedBy(step);
  const dependents = [
    ...(restarted.includes('cri') ? ['kubelet', NODE] : []),
    ...(['cri', 'kubelet', 'kube-apiserver'].some((name) => restarted.includes(name)) ? STATIC_POD_COMPONENTS : []),
  ];

  return [...new Set([...restarted, ...dependents])];
}

export function stateOfComponent(node: NodeObservation, component: string): ComponentState {
  const { stage, kubernetesNode, services, starts, notInEffect } = node.facts;

  if (component === BOOT) {
    if (stage.kind === 'unread') return ABSENT;
    return stage.value.stage === 'running' ? HEALTHY : { kind: 'down', why: `it is still ${stage.value.stage}` };
  }

  if (component === NODE) {
    const registered = valueOf(kubernetesNode);
    if (registered == null) return ABSENT;
    return registered.ready ? HEALTHY : { kind: 'down', why: 'it is not Ready' };
  }

  if (services.kind === 'unread' || notInEffect.kind === 'unread') return ABSENT;

  const lagging = laggingComponents(node).find(({ part }) => part === component);
  if (lagging !== undefined) return { kind: 'down', why: lagging.why };

  const service = services.value.find(({ id }) => id === component);
  if (service === undefined) return valueOf(starts)?.[component] === undefined ? ABSENT : HEALTHY;
  if (service.state !== 'Running') return { kind: 'down', why: `it is ${service.state}` };

  // The services of extensions have no health check.
  const isHealthy = service.health === 'healthy' || (service.health === 'unknown' && component.startsWith('ext-'));
  return isHealthy ? HEALTHY : { kind: 'down', why: service.message ?? 'it is not healthy' };
}

/** Returns undefined unless all that the component needs is up. It changes when one of those restarts. */
export function markOfNeeds(node: NodeObservation, component: string): string | undefined {
  const needs = NEEDS[component] ?? [];
  if (needs.some((name) => stateOfComponent(node, name).kind !== 'healthy')) return undefined;

  return JSON.stringify([valueOf(node.facts.bootId), needs.map((name) => valueOf(node.facts.starts)?.[name])]);
}

/** An etcd that runs is healthy only with a majority, so its health says nothing of its config while another member is away. */
export function lacksEtcdPeers(nodes: readonly NodeObservation[], name: string): boolean {
  return nodes.some((other) => other.node !== name && !isVoter(other));
}
