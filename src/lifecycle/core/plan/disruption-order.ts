/**
 * Orders a plan's disruptions: control planes one at a time, then workers in parallel up to the limit, each after its predecessors have
 * recovered. Individual step kinds need not order their own disruptions.
 */
import type { Cluster, NodeSpec } from '../../../spec/model.ts';
import { waveOf } from '../../../observe/facts/waves.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

export interface DisruptionOrder {
  readonly isDisruptive: (step: Step) => boolean;
  /** The nodes, in disruption order. */
  readonly nodes: readonly NodeSpec[];
  /** Returns a node's group number. Groups are disrupted one after another. */
  readonly groupOf: (node: string) => number;
}

/** Adds the dependencies that enforce the disruption order, and sorts the steps topologically. */
export function orderDisruptions(
  steps: readonly Step[],
  cluster: Cluster,
  { isDisruptive, nodes, groupOf }: DisruptionOrder,
): readonly Step[] {
  const disruptions = disruptionsByNode(steps, nodes, isDisruptive);
  if (disruptions.length === 0) return sortTopologically(steps);

  const { canary } = cluster.limits;
  const first = disruptions.filter(({ node }) => node === canary);
  const waits = new Map<string, readonly string[]>();

  // Also wait for nodes that an earlier run changed and left unready, although they have no disruptive step now.
  const unready = steps.filter(
    (step) => traitsOf(step).milestone === 'joins' && !disruptions.some(({ node }) => node === step.node),
  );

  for (const disruption of disruptions.filter(({ node }) => node !== canary)) {
    const isEarlier = ({ node = '' }: Step): boolean =>
      node === canary || waveOf(cluster, node) < waveOf(cluster, disruption.node);
    const earlier = first.filter(({ node }) => groupOf(node) < groupOf(disruption.node));
    startAfter(disruption, [...earlier, { until: unready.filter(isEarlier).map(({ id }) => id) }], waits);
  }

  for (const disruption of disruptions) chainDisruptiveSteps(disruption, waits);
  const limit = Math.max(1, cluster.limits.maxUnavailable);
  let before: readonly NodeDisruption[] = [];

  for (const number of new Set(disruptions.map(({ node }) => groupOf(node)))) {
    const group = disruptions.filter(({ node }) => groupOf(node) === number);
    orderGroup(group, { before, limit }, waits);
    before = group;
  }

  return sortTopologically(
    steps.map((step) => {
      const more = [...new Set(waits.get(step.id))].filter((id) => !step.waitsFor.includes(id));
      return more.length === 0 ? step : { ...step, waitsFor: [...step.waitsFor, ...more] };
    }),
  );
}

interface GroupLimits {
  /** The previous group, which must recover before this one begins. */
  readonly before: readonly NodeDisruption[];
  readonly limit: number;
}

function orderGroup(
  group: readonly NodeDisruption[],
  { before, limit }: GroupLimits,
  waits: Map<string, readonly string[]>,
): void {
  const planes = group.filter((disruption) => disruption.role === 'controlplane');
  const workers = group.filter((disruption) => disruption.role === 'worker');
  for (const [index, disruption] of planes.entries())
    startAfter(disruption, index === 0 ? before : planes.slice(index - 1, index), waits);

  for (const [index, disruption] of workers.entries()) {
    // The workers that must have recovered first. Earlier workers are covered transitively.
    const window = workers.slice(Math.max(0, index - 2 * limit + 1), Math.max(0, index - limit + 1));
    startAfter(disruption, window.length > 0 ? window : planes.length > 0 ? planes.slice(-1) : before, waits);
  }
}

/** Finds pairs of disruptive steps on different control planes that could run concurrently. */
export function unorderedControlPlanes(
  steps: readonly Step[],
  disruptive: readonly Step[],
): readonly (readonly [Step, Step])[] {
  const ancestors = ancestorsOf(steps);
  return disruptive.flatMap((left, index) =>
    disruptive
      .slice(index + 1)
      .filter(
        (right) =>
          left.node !== right.node &&
          ancestors.get(left.id)?.has(right.id) !== true &&
          ancestors.get(right.id)?.has(left.id) !== true,
      )
      .map((right) => [left, right] as const),
  );
}

/** Returns the ids of all steps that a step waits for, directly or through others. */
export function ancestorsOf(steps: readonly Step[]): ReadonlyMap<string, ReadonlySet<string>> {
  const byId = new Map(steps.map((step) => [step.id, step]));
  const known = new Map<string, ReadonlySet<string>>();
  const collect = (step: Step): ReadonlySet<string> => {
    const cached = known.get(step.id);
    if (cached) return cached;

    const all = new Set<string>();
    known.set(step.id, all);

    for (const id of step.waitsFor) {
      const before = byId.get(id);
      all.add(id);
      if (before) for (const earlier of collect(before)) all.add(earlier);
    }

    return all;
  };
  for (const step of steps) collect(step);

  return known;
}

/** Returns true if the plan boots the step's node before the step begins, which ends what the node has staged or installed for its next boot. */
export function followsReboot(step: Step, steps: readonly Step[]): boolean {
  const boots = steps.filter((other) => other.node === step.node && rebootsNode(other));
  const earlier = boots.length === 0 ? undefined : ancestorsOf(steps).get(step.id);
  return boots.some(({ id }) => earlier?.has(id));
}

export function rebootsNode({ impact }: Step): boolean {
  return BOOTING.has(impact);
}

const BOOTING: ReadonlySet<Step['impact']> = new Set(['reboot', 'resize', 'upgrade', 'reinstall']);

/** Holds all disruptive steps of one node, and the steps that must follow until the node counts as back. */
interface NodeDisruption {
  readonly node: string;
  readonly role: 'controlplane' | 'worker';
  /** The node's disruptive steps, in dependency order. */
  readonly disruptive: readonly Step[];
  readonly until: readonly string[];
}

function disruptionsByNode(
  steps: readonly Step[],
  nodes: readonly NodeSpec[],
  isDisruptive: (step: Step) => boolean,
): readonly NodeDisruption[] {
  const sorted = sortTopologically(steps);
  const ancestors = ancestorsOf(steps);

  return nodes.flatMap((node) => {
    const own = sorted.filter((step) => step.node === node.name);
    const disruptive = own.filter(isDisruptive);
    const [first] = disruptive;
    if (first === undefined) return [];

    const after = own.filter((step) => disruptive.some((begun) => ancestors.get(step.id)?.has(begun.id)));
    return [
      {
        node: node.name,
        role: node.role,
        disruptive,
        until: [...new Set([...disruptive, ...after].map((step) => step.id))],
      },
    ];
  });
}

/** Makes a node's disruptive steps run one after another. */
function chainDisruptiveSteps({ disruptive }: NodeDisruption, waits: Map<string, readonly string[]>): void {
  for (const [index, step] of disruptive.entries()) {
    const before = disruptive[index - 1];
    if (before) waits.set(step.id, [...(waits.get(step.id) ?? []), before.id]);
  }
}

function startAfter(
  { disruptive }: NodeDisruption,
  after: readonly Pick<NodeDisruption, 'until'>[],
  waits: Map<string, readonly string[]>,
): void {
  const [first] = disruptive;
  if (first === undefined) return;
  waits.set(first.id, [...(waits.get(first.id) ?? []), ...after.flatMap((disruption) => disruption.until)]);
}

/** Sorts steps topologically, keeping the given order as far as possible. */
function sortTopologically(steps: readonly Step[]): readonly Step[] {
  const ids = new Set(steps.map((step) => step.id));
  const placed = new Set<string>();
  const sorted: Step[] = [];
  let left = steps;

  while (left.length > 0) {
    const isReady = (step: Step): boolean => step.waitsFor.every((id) => placed.has(id) || !ids.has(id));
    const later: Step[] = [];

    for (const step of left) {
      if (isReady(step)) {
        sorted.push(step);
        placed.add(step.id);
      } else later.push(step);
    }

    // The remaining steps form a cycle. Keep their order; the engine reports them.
    if (later.length === left.length) return [...sorted, ...later];

    left = later;
  }

  return sorted;
}

/** Makes `second` wait for `first`, unless the two are already ordered either way. */
export function withOrder(steps: readonly Step[], first: string, second: string): readonly Step[] {
  const ancestors = ancestorsOf(steps);
  if (ancestors.get(first)?.has(second) === true || ancestors.get(second)?.has(first) === true) return steps;
  return steps.map((step) => (step.id === second ? { ...step, waitsFor: [...step.waitsFor, first] } : step));
}
