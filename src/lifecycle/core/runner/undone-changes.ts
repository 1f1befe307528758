/** Tells the user which changes of other checkouts a plan would undo, and which a run has undone. */
import type { Plan } from '../plan/plan.ts';

export interface UndoneChange {
  /** `node/NAME` or `addon/NAME`. */
  readonly subject: string;
  readonly setting: string;
  readonly title: string;
  /** This says who had applied it: `laptop applied from commit 1a2b3c4d5e6f`. */
  readonly origin: string;
  /** False if the checkout may have changed the setting on purpose. */
  readonly isReversal: boolean;
  /** The cluster was observed with this checkout's value. */
  readonly isObserved: boolean;
}

const MAX_TITLES = 5;

/** Returns the sentence that opens the question for approval, unless a consent states the loss. */
export function undoWarning({ findings, consents = [] }: Pick<Plan, 'findings' | 'consents'>): string | undefined {
  if (consents.some(({ action, subject }) => action === 'downgrade' && subject.startsWith('commit/'))) return undefined;

  const titles = findings.find(({ rule }) => rule === 'file-behind')?.subject;
  return titles && `You risk undoing changes that this checkout lacks: ${titles}.`;
}

/** Returns the last line of a run. */
export function undoneText(undone: readonly UndoneChange[] = []): string | undefined {
  if (undone.length === 0) return undefined;
  const verb = undone.every(({ isReversal, isObserved }) => isReversal && isObserved) ? 'undid' : 'may have undone';
  const origins = [...new Set(undone.map(({ origin }) => `what ${origin}`))].join(' and ');
  return `This run ${verb} ${origins}: ${titlesText(undone)}. To get it back, run \`git pull\` once it is pushed, and then \`ichor apply\`.`;
}

export function titlesText(changes: readonly Pick<UndoneChange, 'title'>[]): string {
  const titles = [...new Set(changes.map(({ title }) => title))];
  const more = titles.length - MAX_TITLES;
  return `${titles.slice(0, MAX_TITLES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
