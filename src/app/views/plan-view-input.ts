/** Shared input and helpers for describing a plan. */
import { renderDuration } from '../../base/duration.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { awaitedNodes, type Plan } from '../../lifecycle/core/index.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import type { Cluster } from '../../spec/model.ts';

export interface PlanViewInput {
  readonly plan: Plan;
  readonly cluster: Cluster;
  /** The observation that the plan is based on. */
  readonly observation: Observation;
  /** The consents that are given. */
  readonly confirmed?: ReadonlySet<string>;
  /** The reader is about to be asked for the missing consents, and so is not shown their `--confirm` flags. */
  readonly willAsk?: boolean;
  /** The operation's headline, which overrides the derived one. */
  readonly goal?: string;
  /** An explanatory note from the operation. */
  readonly note?: string;
  /** If true, shows every step with its dependencies and reasons. */
  readonly isVerbose?: boolean;
  /** True if `--node` excluded some nodes. */
  readonly isPartial?: boolean;
  /** The number of warnings in the cluster file that are not printed with the plan. */
  readonly warnings?: number;
  /** True if others are. */
  readonly hasPrintedWarnings?: boolean;
}

export function namesIn(
  { cluster }: Pick<PlanViewInput, 'cluster'>,
  nodes: readonly string[],
  format = nodeNames,
): string {
  const names = [...new Set(nodes)];
  const listed = new Set(cluster.nodes.map(({ name }) => name));
  return format(names, names.every((name) => listed.has(name)) ? listed.size : undefined);
}

/** Deduplicates the texts, and replaces `NODES` with the names of the nodes that share each text. */
export function withNodes(
  input: PlanViewInput,
  texts: readonly { readonly text: string; readonly node?: string }[],
): readonly string[] {
  return [...groupBy(texts, ({ text }) => text)].map(([text, alike]) =>
    text.replace('NODES', () =>
      namesIn(
        input,
        alike.flatMap(({ node }) => node ?? []),
      ),
    ),
  );
}

/** Formats a plan's step count and estimated duration, such as `1 step, about 20 s`. */
export function sizeOf({ steps, estimateMs }: Pick<Plan, 'steps' | 'estimateMs'>): string {
  return `${counted(steps.length, 'step')}, ${timeOf({ steps, estimateMs }, renderDuration)}`;
}

/** `about 20 s`, followed by any wait whose length nobody knows. */
export function timeOf(
  { steps, estimateMs }: Pick<Plan, 'steps' | 'estimateMs'>,
  format: (ms: number) => string,
): string {
  const awaited = awaitedNodes(steps);
  if (awaited.length === 0) return `about ${format(estimateMs)}`;
  const wait = `the wait for ${nodeNames(awaited)}`;
  return estimateMs === 0
    ? `no time estimate, because the run waits for ${nodeNames(awaited)} to answer`
    : `about ${format(estimateMs)}, plus ${wait}`;
}
