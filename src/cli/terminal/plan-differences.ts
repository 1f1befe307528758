/** Formats the changes that a plan omits: remaining differences, steps that await a maintenance window, and settings that the file never had. */
import { imageDifferences } from '../../app/views/images.ts';
import { settingText } from '../../app/views/plan-settings.ts';
import { namesIn } from '../../app/views/plan-view-input.ts';
import { withoutPrefix } from '../../app/views/progress.ts';
import { groupBy } from '../../base/node-names.ts';
import { INSTALL_ONLY, TAINTS_IN_EFFECT } from '../../lifecycle/apply/index.ts';
import { barringFindings, kindOf, pendingDifferences, type NodeDifference } from '../../lifecycle/core/index.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { renderOutcomes, type PlanScreen } from './plan-screen.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';
import { effectText } from '../../talos/settings/effect.ts';
import { isOfImage } from '../../talos/settings/outside-config.ts';
import { INSTALL_DISK, INSTALLER_IMAGE } from '../../talos/settings/rows/storage.ts';

/** Paragraphs about differences that this plan leaves in place. */
export function renderPending(screen: PlanScreen): readonly string[] {
  const textOf = ({ node, differences, why }: NodeDifference): string => {
    const lines = differences.some(isOfImage)
      ? imageLines(screen, node, differences)
      : differences.flatMap((one) => asWritten(screen.cluster, node, one)).map((one) => differenceLine(screen, one));
    return [
      `: ${repeatsError(screen, node, why) ? 'see the error above' : why}`,
      ...lines.map((line) => `  ${line}`),
    ].join('\n');
  };
  const left = [...groupBy(pendingDifferences(screen.plan), textOf)].map(
    ([text, alike]) =>
      `${screen.colours.bold(`${alike[0].isNotInEffect ? 'Not in effect' : 'Not changed'} on ${namesOf(screen, alike)}`)}${text}`,
  );
  return [...left, ...renderHeld(screen)];
}

/** True if the reason is an error that is printed above the plan. */
function repeatsError({ plan }: PlanScreen, node: string, why: string): boolean {
  return barringFindings(plan).some((one) => one.node === node && why.startsWith(withoutPrefix(one.message, node)));
}

/** Paragraphs about differences that do not count as drift. */
export function renderHarmless(screen: PlanScreen): readonly string[] {
  return [...foundSettings(screen), ...inertDifferences(screen)].map(screen.colours.dim);
}

function namesOf(screen: PlanScreen, differences: readonly NodeDifference[]): string {
  return namesIn(
    screen,
    differences.map(({ node }) => node),
  );
}

/** Names the differing extensions and kernel arguments, which schematic ids alone do not show. */
function imageLines(screen: PlanScreen, node: string, differences: readonly ConfigDifference[]): readonly string[] {
  const { cluster, observation } = screen;
  const specs = cluster.nodes.filter(({ name }) => name === node);
  const named = imageDifferences(cluster, specs, observation).flatMap(({ text }) => text);
  return named.length > 0 ? named : differences.map((difference) => differenceLine(screen, difference));
}

function differenceLine({ colours, isVerbose }: PlanScreen, difference: ConfigDifference): string {
  const { effect } = difference;
  const hasEffect = isVerbose === true && effect !== undefined;
  return `${settingText(difference)}${hasEffect ? colours.dim(` (${effectText(effect)})`) : ''}`;
}

function renderHeld(screen: PlanScreen): readonly string[] {
  const { plan, isVerbose } = screen;
  return [...groupBy(plan.held ?? [], ({ until }) => until)].map(([until, held]) => {
    const steps = held.map(({ step }) => step);
    const lines =
      isVerbose === true
        ? steps.map((step) => `  ${kindOf(step).describe(step)}`)
        : renderOutcomes({ ...screen, plan: { ...plan, steps } });
    return [`Waits for its maintenance window, ${until}:`, ...lines].join('\n');
  });
}

/** Lists settings found on the nodes, grouping nodes that have the same ones. */
function foundSettings(screen: PlanScreen): readonly string[] {
  const found = screen.plan.differences.filter(({ wasFound }) => wasFound === true);
  const textOf = ({ differences }: NodeDifference): string =>
    differences
      .map(({ document, path, change, from }) => {
        const place = [document, path].join(' ').trim();
        return change === 'added' ? `  without ${place}` : `  ${place}${from === undefined ? '' : `: ${from}`}`;
      })
      .join('\n');
  const lists = [...groupBy(found, textOf)].map(([text, alike]) => `${namesOf(screen, alike)}:\n${text}`);
  return found[0] === undefined ? [] : [[`No drift: ${found[0].why}.`, ...lists].join('\n')];
}

/** Describes differences that have no effect. Only `--verbose` shows a stale installer or install disk, and taints that the Node has. */
function inertDifferences(screen: PlanScreen): readonly string[] {
  const isOfUpgrade = ({ why, differences }: NodeDifference): boolean =>
    why === INSTALL_ONLY && differences.every((one) => INSTALLER_IMAGE.is(one) || INSTALL_DISK.has(one));
  const inert = screen.plan.differences.filter(
    (one) => one.isInert === true && (screen.isVerbose === true || !(isOfUpgrade(one) || one.why === TAINTS_IN_EFFECT)),
  );
  return [...groupBy(inert, ({ why }) => why)].map(([why, alike]) => `No effect on ${namesOf(screen, alike)}: ${why}.`);
}
