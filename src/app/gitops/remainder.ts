/** Describes the work that an unattended run leaves undone, and the command that finishes it. */
import { groupBy } from '../../base/node-names.ts';
import { plural } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import {
  barringFindings,
  skippedStepReasons,
  nodesWithVerb,
  pendingDifferences,
  settingsText,
  SKIP_WINDOW,
  consentToken,
  type Plan,
} from '../../lifecycle/core/index.ts';

export interface RemainingWork {
  /** `held`: a person must act before the work continues. `waiting`: the work continues automatically. */
  readonly state: 'held' | 'waiting';
  readonly message: string;
  /** The `--confirm` values that let `ichor apply` do the work now. */
  readonly confirm: readonly string[];
  readonly hint?: string;
}

const MAX_REASONS = 5;

/** Describes the work that `unattendedSubplan` removed from the plan. Undefined if there is none. */
export function describeRemainingWork(plan: Plan): RemainingWork | undefined {
  const { left = [], held = [] } = plan;
  const errors = barringFindings(plan);
  const reasons = (to: string): readonly string[] => skippedStepReasons(left.filter((one) => one.to === to));
  const manualReasons = [...errors.map(({ message }) => message), ...reasons('person'), ...consentTexts(plan)];
  const waitReasons = [...reasons('cluster'), ...windowTexts(held)];

  // List pending differences only if there is no other reason, since the other reasons usually cause them.
  const others = manualReasons.length + waitReasons.length === 0 ? pendingDifferences(plan) : [];
  const forPerson = [...manualReasons, ...differenceTexts(others.filter(({ isWaiting }) => isWaiting !== true))];
  const all = [...new Set([...manualReasons, ...waitReasons, ...differenceTexts(others)])];
  if (all.length === 0) return undefined;

  const more = all.length > MAX_REASONS ? `; and ${all.length - MAX_REASONS} more` : '';
  const words = [...left.flatMap((one) => one.confirm), ...neededConsents(plan).map(consentToken)];

  return {
    state: forPerson.length > 0 ? 'held' : 'waiting',
    message: `${all.slice(0, MAX_REASONS).join('; ')}${more}`,
    confirm: [...new Set(forPerson.length === 0 && held.length > 0 ? [SKIP_WINDOW] : words)],
    hint: (errors[0] ?? plan.findings.find(({ stops }) => stops !== undefined))?.hint,
  };
}

/**
 * Returns the consents that block a run. Those marked `override` do not: for example, the plan lists `publish` even if the Image Factory already
 * has the schematic.
 */
function neededConsents({ consents = [] }: Plan): NonNullable<Plan['consents']> {
  return consents.filter(({ need }) => need !== 'override');
}

/** Describes the required consents. Nodes that need a reboot to apply their settings are grouped into one sentence. */
function consentTexts(plan: Plan): readonly string[] {
  const consents = neededConsents(plan).map(({ action, subject, loss }) => {
    const pending = action === 'reboot' ? pendingDifferences(plan).filter(({ node }) => node === subject) : [];
    const settings = pending
      .flatMap(({ differences }) => differences)
      .filter(({ effect }) => effect?.kind === 'reboot');
    return { subject, loss, settings };
  });
  const others = consents.filter(({ settings }) => settings.length === 0).map(({ loss }) => loss);
  const nodes = consents.filter(({ settings }) => settings.length > 0).map(({ subject }) => subject);
  const named = settingsText(consents.flatMap(({ settings }) => settings));

  return nodes.length === 0 ? others : [`${nodesWithVerb(nodes, 'need')} a reboot for ${named}`, ...others];
}

function differenceTexts(pending: Plan['differences']): readonly string[] {
  return [...groupBy(pending, ({ why }) => why)].map(([why, alike]) => {
    const nodes = alike.map(({ node }) => node);
    const settings = settingsText(alike.flatMap(({ differences }) => differences));
    return `${nodesWithVerb(nodes, 'differ')} from the file (${settings}): ${why}`;
  });
}

function windowTexts(held: NonNullable<Plan['held']>): readonly string[] {
  return [...new Set(held.map(({ until }) => until))].map((until) => {
    const nodes = new Set(held.flatMap((one) => (one.until === until ? (one.step.node ?? []) : [])));
    return `${[...nodes].join(', ')} ${plural(nodes.size, 'waits', 'wait')} for a maintenance window: ${until}`;
  });
}

/** Builds the `ichor apply` command line to suggest to the user. `world` is the simulator's world file, if the machines are simulated. */
export function applyCommand(file: string, confirm: readonly string[], world: string | undefined): string {
  return [
    `ichor apply --file ${shellWord(file)}`,
    ...(confirm.length === 0 ? [] : [`--confirm ${shellWord(confirm.join(','))}`]),
    ...(world === undefined ? [] : [`--world ${shellWord(world)}`]),
  ].join(' ');
}
