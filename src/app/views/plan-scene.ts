/** What the parts of a plan's description are made from. */
import { renderDuration } from '../../base/duration.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import type { Plan } from '../../lifecycle/core/index.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import type { Cluster } from '../../spec/model.ts';

export interface PlanScene {
  readonly plan: Plan;
  readonly cluster: Cluster;
  /** The one that the plan was made from. */
  readonly observation: Observation;
  /** The consents that are given. */
  readonly confirmed?: ReadonlySet<string>;
  /** The headline, where the operation has its own. */
  readonly goal?: string | undefined;
  /** The operation's own sentence. */
  readonly note?: string | undefined;
  /** Every step, with what it waits for and why. */
  readonly isVerbose?: boolean | undefined;
  /** `--node` has left some out. */
  readonly isPartial?: boolean;
  /** Of the cluster file; they are counted, not shown. */
  readonly warnings?: number;
}

export function namesIn({ cluster }: Pick<PlanScene, 'cluster'>, nodes: readonly string[]): string {
  const names = [...new Set(nodes)];
  const listed = new Set(cluster.nodes.map(({ name }) => name));
  return nodeNames(names, names.every((name) => listed.has(name)) ? listed.size : undefined);
}

/** Each text once, with the names of all nodes that have it in place of `NODES`. */
export function withNodes(
  scene: PlanScene,
  texts: readonly { readonly text: string; readonly node?: string | undefined }[],
): readonly string[] {
  return [...groupBy(texts, ({ text }) => text)].map(([text, alike]) =>
    text.replace('NODES', () =>
      namesIn(
        scene,
        alike.flatMap(({ node }) => node ?? []),
      ),
    ),
  );
}

/** `1 step, about 20 s` */
export function sizeOf({ steps, estimateMs }: Pick<Plan, 'steps' | 'estimateMs'>): string {
  return `${counted(steps.length, 'step')}, about ${renderDuration(estimateMs)}`;
}
