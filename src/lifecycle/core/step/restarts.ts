/** Judges from their own status whether services and static pods work again after a change. */
import { shellWord } from '../../../base/shell-word.ts';
import {
  nodeIn,
  valueOf,
  type FactName,
  type NodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';
import { faulty, pending, type Judgement, type Steadiness } from './step-kind.ts';
import { HEALTHY_MOMENT_MS } from '../../../observe/symptoms/services.ts';

export const RESTART_FACTS: readonly FactName[] = ['notInEffect', 'starts', 'apiServer', 'services'];

/**
 * This says how long a component must stay up: an API server may exit just after passing `/readyz`, and Talos restarts a failed service
 * after 5 s.
 */
const STEADY_MS = 6_000;
/** The kubelet is healthy before it starts its container manager, which may refuse a setting. This covers two more health checks. */
const KUBELET_STEADY_MS = 10_000;
/** A pod test that follows shows more than that wait would. */
const TESTED_KUBELET_STEADY_MS = 1_000;
/**
 * The longer wait if `/readyz` is unreachable from this computer. An API server with a bad argument exits
 * within this time.
 */
const UNPROBED_STEADY_MS = 30_000;

/** Talos does not report which config these services run. etcd's health check passes only on a member that is part of a quorum. */
const JUDGED_BY_HEALTH = ['cri', 'etcd'];

export interface Restarts {
  /** The components that the change may restart. */
  readonly components: readonly string[];
  /** The observation before this run's call. */
  readonly before: Observation | undefined;
  /** The step's own evidence, to which the restarts are appended. */
  readonly evidence: string;
}

/** Judges the step done when all components run stably with the current config. The evidence lists only observed restarts. */
export function judgeRestarts(node: NodeObservation, { components, before, evidence }: Restarts): Judgement {
  const { notInEffect, apiServer, starts, services } = node.facts;
  if (notInEffect.kind === 'unread')
    return pending(`${node.node} to report which settings are in effect (${notInEffect.why})`);

  const earlier = before && nodeIn(before, node.node)?.facts;
  const unhealthy = (valueOf(services) ?? []).filter(
    ({ id, state, health }) => JUDGED_BY_HEALTH.includes(id) && (state !== 'Running' || health !== 'healthy'),
  );
  const lagging = [
    ...laggingComponents(node),
    ...unhealthy.map(({ id, state, message }) => ({ part: id, why: message ?? `it is ${state}` })),
    ...(apiServer.kind === 'unread' && earlier?.apiServer.kind === 'read'
      ? [{ part: 'kube-apiserver', why: apiServer.why }]
      : []),
  ].find(({ part }) => components.includes(part));
  if (lagging !== undefined)
    return faulty(`${lagging.part} on ${node.node} (${lagging.why})`, failedRestartHint(node.node, lagging.part));

  const now = valueOf(starts) ?? {};
  const then = earlier && valueOf(earlier.starts);
  const restarted = components.filter(
    (part) => then !== undefined && now[part] !== undefined && now[part] !== then[part],
  );
  const isApiServerUnread =
    components.includes('kube-apiserver') && now['kube-apiserver'] !== undefined && apiServer.kind === 'unread';
  const remarks = [
    ...(restarted.length === 0 ? [] : [`${restarted.join(', ')} restarted`]),
    ...(isApiServerUnread ? [`its /readyz could not be queried (${apiServer.why})`] : []),
  ];

  return {
    kind: 'done',
    evidence: [evidence, ...remarks].join('; '),
    remark: remarks.length > 0 ? remarks.join('; ') : undefined,
    steady: components.length > 0 ? steadinessOf(node, components, isApiServerUnread) : undefined,
  };
}

/** Returns how long the components must run without a restart. It needs the facts `starts` and `services`. */
export function steadinessOf(
  { node, facts }: NodeObservation,
  components: readonly string[],
  isUnprobed = false,
): Steadiness {
  const hasCrashed = valueOf(facts.services)?.some(({ id, exits = 0 }) => components.includes(id) && exits > 0);
  return {
    ms: Math.max(
      components.includes('kubelet') ? KUBELET_STEADY_MS : STEADY_MS,
      isUnprobed ? UNPROBED_STEADY_MS : 0,
      hasCrashed === true ? HEALTHY_MOMENT_MS : 0,
    ),
    testedMs: components.join() === 'kubelet' && hasCrashed !== true ? TESTED_KUBELET_STEADY_MS : undefined,
    waitingFor: `${components.join(', ')} on ${node} to keep running`,
    mark: JSON.stringify([isUnprobed, components.map((part) => valueOf(facts.starts)?.[part])]),
  };
}

function failedRestartHint(node: string, component: string): string {
  const name = shellWord(node);
  const service = shellWord(component);
  return `The node has the new config, but ${component} does not start with it. \`ichor logs ${name} ${service}\` shows why. No further node is changed. Correct the file and run this again. If the setting is right, \`ichor reboot ${name}\` restarts the component.`;
}
