/**
 * The order in which a plan disrupts nodes: control planes first and one after another, then workers, as many at once as the limits allow,
 * each when those before it are back. Kinds of steps that disrupt a node rely on this and need not order them.
 */
import type { Cluster, NodeSpec } from '../../../spec/model.ts';
import { waveOf } from '../../../observe/facts/waves.ts';
import type { Step } from '../step/step.ts';

export interface DisruptionOrder {
  /** Which steps take a node away. */
  readonly isDisruptive: (step: Step) => boolean;
  /** In the order in which they have their turns. */
  readonly nodes: readonly NodeSpec[];
  /** Groups of nodes go one after another, by this number. */
  readonly groupOf: (node: string) => number;
}

/** The steps with the waits that keep the order, and after those that they wait for. */
export function orderDisruptions(
  steps: readonly Step[],
  cluster: Cluster,
  { isDisruptive, nodes, groupOf }: DisruptionOrder,
): readonly Step[] {
  const visits = visitsOf(steps, nodes, isDisruptive);
  if (visits.length === 0) return inOrder(steps);
  const { canary } = cluster.limits;
  const first = visits.filter(({ node }) => node === canary);
  const waits = new Map<string, readonly string[]>();
  // A node that an earlier run has changed, and that is away or not Ready since then, has no visit.
  const unready = steps.filter(({ kind, node }) => kind === 'node-ready' && !visits.some((one) => one.node === node));
  for (const visit of visits.filter(({ node }) => node !== canary)) {
    const isEarlier = ({ node = '' }: Step): boolean =>
      node === canary || waveOf(cluster, node) < waveOf(cluster, visit.node);
    const earlier = first.filter(({ node }) => groupOf(node) < groupOf(visit.node));
    begin(visit, [...earlier, { until: unready.filter(isEarlier).map(({ id }) => id) }], waits);
  }
  for (const visit of visits) chain(visit, waits);
  const limit = Math.max(1, cluster.limits.maxUnavailable);
  let before: readonly Visit[] = [];
  for (const number of new Set(visits.map(({ node }) => groupOf(node)))) {
    const group = visits.filter(({ node }) => groupOf(node) === number);
    orderGroup(group, { before, limit }, waits);
    before = group;
  }
  return inOrder(
    steps.map((step) => {
      const more = [...new Set(waits.get(step.id))].filter((id) => !step.waitsFor.includes(id));
      return more.length === 0 ? step : { ...step, waitsFor: [...step.waitsFor, ...more] };
    }),
  );
}

interface GroupLimits {
  /** The group before, which is back when this one begins. */
  readonly before: readonly Visit[];
  readonly limit: number;
}

function orderGroup(
  group: readonly Visit[],
  { before, limit }: GroupLimits,
  waits: Map<string, readonly string[]>,
): void {
  const planes = group.filter((visit) => visit.role === 'controlplane');
  const workers = group.filter((visit) => visit.role === 'worker');
  for (const [index, visit] of planes.entries())
    begin(visit, index === 0 ? before : planes.slice(index - 1, index), waits);
  for (const [index, visit] of workers.entries()) {
    // Workers that must be back by now; these have waited for the earlier ones themselves.
    const window = workers.slice(Math.max(0, index - 2 * limit + 1), Math.max(0, index - limit + 1));
    begin(visit, window.length > 0 ? window : planes.length > 0 ? planes.slice(-1) : before, waits);
  }
}

/** Pairs of disruptive steps on two control planes that neither waits for the other. */
export function unorderedPlanes(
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

/** Ids of all steps that a step waits for, directly or through others. */
export function ancestorsOf(steps: readonly Step[]): ReadonlyMap<string, ReadonlySet<string>> {
  const byId = new Map(steps.map((step) => [step.id, step]));
  const known = new Map<string, ReadonlySet<string>>();
  const collect = (step: Step): ReadonlySet<string> => {
    const held = known.get(step.id);
    if (held) return held;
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

/** All disruptive steps of one node, and the steps that must follow until the node counts as back. */
interface Visit {
  readonly node: string;
  readonly role: 'controlplane' | 'worker';
  /** In an order in which they may run. */
  readonly disruptive: readonly Step[];
  readonly until: readonly string[];
}

function visitsOf(
  steps: readonly Step[],
  nodes: readonly NodeSpec[],
  isDisruptive: (step: Step) => boolean,
): readonly Visit[] {
  const sorted = inOrder(steps);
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

/** A node is disrupted for one step after the other. */
function chain({ disruptive }: Visit, waits: Map<string, readonly string[]>): void {
  for (const [index, step] of disruptive.entries()) {
    const before = disruptive[index - 1];
    if (before) waits.set(step.id, [...(waits.get(step.id) ?? []), before.id]);
  }
}

function begin(
  { disruptive }: Visit,
  after: readonly Pick<Visit, 'until'>[],
  waits: Map<string, readonly string[]>,
): void {
  const [first] = disruptive;
  if (first === undefined) return;
  waits.set(first.id, [...(waits.get(first.id) ?? []), ...after.flatMap((visit) => visit.until)]);
}

/** In their order, but each after those that it waits for. */
function inOrder(steps: readonly Step[]): readonly Step[] {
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
    // Steps that wait for each other: their order is kept, and the engine reports them.
    if (later.length === left.length) return [...sorted, ...later];
    left = later;
  }
  return sorted;
}
