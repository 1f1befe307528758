/**
 * Collects the facts that the question before a run states itself, since a warning above a long plan is easily missed.
 */
import { shellWord } from '../../../base/shell-word.ts';
import type { Plan } from '../plan/plan.ts';
import { undoWarning } from './undone-changes.ts';

export function approvalWarning(plan: Pick<Plan, 'findings'>): string | undefined {
  const warnings = [emptyClusterWarning(plan), undoWarning(plan)].filter((warning) => warning !== undefined);

  return warnings.length === 0 ? undefined : warnings.join(' ');
}

function emptyClusterWarning({ findings }: Pick<Plan, 'findings'>): string | undefined {
  const backup = findings.find(({ rule }) => rule === 'backup-exists')?.subject;
  if (backup === undefined) return undefined;

  return `This creates an empty cluster beside running workers. \`ichor restore ${shellWord(backup)}\` brings back the newest backup instead.`;
}
