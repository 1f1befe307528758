/** Says in a plan which of its changes a failure cannot take back. */
import { groupBy } from '../../../base/node-names.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Cluster } from '../../../spec/model.ts';
import { withoutNodeName } from '../step/outcome.ts';
import { kindOf, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { CHANGES_A_VOLUME, isSameMinor, revertsOnFailure, revertMethodOf } from '../step/revert-method.ts';
import { nodesText } from './pending-text.ts';
import { etcdVersion } from '../../../catalog/etcd-arguments.ts';

/** The subject of a notice about volumes whose nodes all lose data in this plan. The list of erased data already tells that this is final. */
export const ERASED_VOLUMES = 'erased-volumes';

export function revertFindings(cluster: Cluster, steps: readonly Step[]): readonly Finding[] {
  if (!revertsOnFailure(cluster)) return [];

  const [configs = [], versions = []] = ['config', 'version'].map((kind) =>
    steps.filter((step) => revertMethodOf(step).kind === kind),
  );
  const trials = steps.filter((step) => step.impact === 'network' && revertMethodOf(step).kind === 'unconcerned');
  const hasSync = steps.some((step) => traitsOf(step).syncsManifests);
  const synced = configs.filter((step) => hasSync && traitsOf(step).precedesManifests);

  const partial = [
    versions.some(bringsEtcdMinor) &&
      'the upgrade installs a new minor version of etcd, so you cannot roll it back once the last control plane is upgraded',
    trials.length > 0 &&
      `the network change on ${nodesOf(trials)} cannot be reverted once Ichor has tested and kept it`,
    synced.length > 0 &&
      `the change to the Talos manifests on ${nodesOf(synced)} cannot be reverted once they are synced`,
  ];

  // A node that is only being installed has no former config to speak of.
  const lasting = steps.flatMap((step) => {
    const revertMethod = revertMethodOf(step);
    return revertMethod.kind === 'none' && traitsOf(step).followsBoot !== true ? [{ step, why: revertMethod.why }] : [];
  });
  const changes = steps.filter((step) => revertMethodOf(step).kind !== 'unconcerned');
  const erasing = new Set(steps.filter((step) => traitsOf(step).destroys !== undefined).map(({ node }) => node));

  const limits = [...groupBy(lasting, ({ why }) => why)].map(([why, [first, ...others]]) => {
    const alike = [first.step, ...others.map(({ step }) => step)] as const;
    const isErased = why === CHANGES_A_VOLUME && alike.every(({ node }) => erasing.has(node));

    return {
      message: `${changeText(alike, alike.length === changes.length)} cannot be reverted, because ${why}`,
      ...(isErased && { subject: ERASED_VOLUMES }),
    };
  });

  const notices = [...partial.flatMap((message) => (message === false ? [] : { message })), ...limits];
  return notices.map((notice) => ({ ...byRule('way-back'), ...notice }));
}

/** `isWholeChange` is true if the plan has no other step that changes a config. */
function changeText(steps: readonly [Step, ...Step[]], isWholeChange: boolean): string {
  const [first] = steps;
  if (first.node === undefined) return `"${kindOf(first).describe(first)}"`;
  if (isWholeChange) return `the change on ${nodesOf(steps)}`;

  const titles = new Set(steps.map((step) => withoutNodeName(kindOf(step).describe(step), step.node)));
  const [title] = titles;
  const more = titles.size === 1 ? '' : ` (and ${titles.size - 1} more)`;

  return `on ${nodesOf(steps)}, the step "${title}"${more}`;
}

function nodesOf(steps: readonly Step[]): string {
  return nodesText([...new Set(steps.flatMap(({ node }) => node ?? []))]);
}

function bringsEtcdMinor(step: Step): boolean {
  const { upgrades, setsVersion } = traitsOf(step);
  if (upgrades !== 'control-plane' || setsVersion === undefined) return false;

  return !isSameMinor(etcdVersion(setsVersion.from) ?? '', etcdVersion(setsVersion.to) ?? '');
}
