/** Formats the changes that a plan omits: remaining differences, steps that await a maintenance window, and settings that the file never had. */
import { imageDifferences } from '../../app/views/images.ts';
import { actsOn, settingDiffs } from '../../app/views/setting-diff.ts';
import { namesIn } from '../../app/views/plan-view-input.ts';
import { withoutPrefix } from '../../app/views/progress.ts';
import { groupBy } from '../../base/node-names.ts';
import { INSTALL_ONLY, NODE_HAS_ERROR, TAINTS_IN_EFFECT, VOLUME_NOT_READY } from '../../lifecycle/apply/index.ts';
import {
  barringFindings,
  confirmText,
  consentToken,
  kindOf,
  pendingDifferences,
  type NodeDifference,
} from '../../lifecycle/core/index.ts';
import { renderOutcomes, type PlanScreen } from './plan-screen.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';
import { effectText } from '../../talos/settings/effect.ts';
import { isOfImage } from '../../talos/settings/outside-config.ts';
import { INSTALL_DISK, INSTALLER_IMAGE } from '../../talos/settings/rows/storage.ts';

/** Paragraphs about differences that this plan leaves in place. */
export function renderPending(screen: PlanScreen): readonly string[] {
  const textOf = (pending: NodeDifference): string =>
    [`: ${reasonText(screen, pending)}`, ...pendingLines(screen, pending).map((line) => `  ${line}`)].join('\n');

  const unexplained = pendingDifferences(screen.plan).filter((pending) => !isExplainedByError(screen, pending));
  const left = [...groupBy(unexplained, textOf)].map(
    ([text, alike]) => `${screen.colours.bold(`${titleOf(screen, alike[0])} on ${namesOf(screen, alike)}`)}${text}`,
  );

  return [...left, ...renderHeld(screen)];
}

function titleOf({ plan }: PlanScreen, { cost, isNotInEffect, isWaiting }: NodeDifference): string {
  if (cost !== undefined) return 'Waiting for your consent';

  // A run plans again after its steps, which may end the wait.
  if (isWaiting === true && plan.steps.length > 0) return 'May follow in this run';

  return isNotInEffect ? 'Not in effect' : 'Not changed';
}

function reasonText(screen: PlanScreen, { why, cost, confirm = [] }: NodeDifference): string {
  if (cost === undefined) return why;

  const asked = screen.willAsk === true ? (screen.plan.consents ?? []).map(consentToken) : [];
  return confirm.every((token) => asked.includes(token)) ? cost : `${cost} (${confirmText(confirm)})`;
}

function pendingLines(screen: PlanScreen, { node, differences }: NodeDifference): readonly string[] {
  const { cluster, observation, colours, isVerbose } = screen;
  const specs = cluster.nodes.filter(({ name }) => name === node);

  // Schematic ids alone do not show which extensions and kernel arguments differ.
  const ofImage = differences.some(isOfImage) ? imageDifferences(cluster, specs, observation) : [];
  if (ofImage.length > 0) return ofImage.flatMap(({ text }) => text);

  const acting = differences.filter((one) => actsOn(specs[0], one));
  const written = (acting.length > 0 ? acting : differences).flatMap((one) => asWritten(cluster, node, one));

  return settingDiffs(written).map(({ text, differences: [first] }) =>
    isVerbose === true && first?.effect !== undefined
      ? `${text}${colours.dim(` (${effectText(first.effect)})`)}`
      : text,
  );
}

/** True if the change waits only because of an error that the screen already shows. */
function isExplainedByError({ plan }: PlanScreen, { node, why, cost }: NodeDifference): boolean {
  const errors = barringFindings(plan).filter((error) => error.node === node);
  if (cost !== undefined || errors.length === 0) return false;

  return (
    [NODE_HAS_ERROR, VOLUME_NOT_READY].includes(why) ||
    errors.some(({ message }) => why.startsWith(withoutPrefix(message, node)))
  );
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
  const lead =
    'The nodes have settings that are not in the file. They stay until a node is reinstalled, or until `ichor apply --prune` removes them.';

  return found.length === 0 ? [] : [[lead, ...lists].join('\n')];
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
