/**
 * Waits for a failing service on one node to recover before another node gets the same setting. An earlier run may have broken the service with
 * that setting.
 */
import { shellWord } from '../../../base/shell-word.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { nodeIn, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { diffConfigs, type ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { configOf, wasPlanned, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';
import { defineStep, faulty, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { RESTART_FACTS, steadinessOf } from '../../core/step/restarts.ts';
import { isNestedWith } from '../../../talos/settings/setting.ts';

type ServiceStep = NodeStep<{ service: string }>;

export const serviceReady = defineStep<ServiceStep>({
  kind: 'service-ready',
  scope: 'node',
  reads: RESTART_FACTS,
  deadlineMs: 5 * 60_000,
  traits: ({ args }) => ({ needsComponents: [args.service] }),
  describe: (step) => `wait until ${step.args.service} on ${step.node} works`,
  judge,
});

interface FailingService {
  readonly node: string;
  readonly service: string;
  readonly why: string;
}

/** `dueRestarts` returns a node's services that have a pending change. They are excluded, since the change may fix them. */
export function failingServices(
  { input: { cluster, observation } }: Draft,
  dueRestarts: (node: NodeSpec, observed: NodeObservation) => readonly string[],
): readonly FailingService[] {
  return cluster.nodes.flatMap((node) => {
    const observed = nodeIn(observation, node.name);
    const lagging = observed === undefined ? [] : laggingComponents(observed);
    if (observed === undefined || lagging.length === 0 || registeredNode(node.name, observation) === undefined)
      return [];
    const due = dueRestarts(node, observed);
    return lagging.flatMap(({ part, why }) => (due.includes(part) ? [] : { node: node.name, service: part, why }));
  });
}

interface Change {
  readonly node: NodeSpec;
  readonly differences: readonly ConfigDifference[];
}

/** Returns the ids of the steps that the change has to wait for. */
export function planServiceWaits(draft: Draft, failing: readonly FailingService[], change: Change): readonly string[] {
  return failing
    .filter((one) => hasSameSetting(draft, one, change))
    .map(({ node, service, why }) => {
      const id = `service-ready/${node}/${service}`;
      if (!wasPlanned(draft, id))
        serviceReady.add(draft, {
          node,
          item: service,
          args: { service },
          because: `${service} on ${node} fails with a setting that other nodes are about to get: ${why}`,
          waitingFor: `${service} on ${node} to work`,
          estimateMs: ESTIMATES_MS.restart,
        });

      return id;
    });
}

function hasSameSetting(draft: Draft, failing: FailingService, { node, differences }: Change): boolean {
  // Static pods run on control planes only.
  if (node.role === 'worker' && failing.service.startsWith('kube-')) return false;
  const changes = differences.filter(({ effect }) => effect?.services?.includes(failing.service) === true);
  if (changes.length === 0 || failing.node === node.name) return false;
  const configDiff = diffConfigs(configOf(draft, failing.node), configOf(draft, node.name));
  return changes.some((change) => !configDiff.some((other) => isNestedWith(change, other)));
}

function judge(step: ServiceStep, observation: Observation): Judgement {
  const name = step.node;
  const service = step.args.service;
  const node = nodeIn(observation, name);
  if (node?.reached.kind !== 'secure') return pending(`${name} to answer`);

  const { notInEffect } = node.facts;
  if (notInEffect.kind === 'unread')
    return pending(`${name} to report which settings are in effect (${notInEffect.why})`);

  const lagging = laggingComponents(node).find(({ part }) => part === service);
  if (lagging === undefined)
    return { kind: 'done', evidence: `${service} on ${name} works`, steady: steadinessOf(node, [service]) };

  return faulty(
    `${service} on ${name} (${lagging.why})`,
    `No other node gets the setting while ${service} fails with it. If the setting is wrong, correct the file and run this again. \`ichor logs ${shellWord(name)} ${shellWord(service)}\` shows why it fails.`,
  );
}
