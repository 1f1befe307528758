/**
 * Tells the user when a fault may be only an unapplied edit. Where a node's values are not recorded, a changed value or image in the file
 * looks like one that the node has lost.
 */
import type { Condition } from './condition.ts';
import type { PendingEdits } from './pending-edits.ts';

export const MAY_BE_EDIT =
  'The cause may be an edit of the cluster file that is not applied yet. Ichor cannot tell, because the cluster has no record of the applied values. Run `ichor apply` to apply and record them.';

/** The rules and checks that an edit of a value or of the image can trip. The checks of the stage `parts` count too. */
const RULES: ReadonlySet<string> = new Set([
  'extension-missing',
  'kernel-argument-missing',
  'address-missing',
  'vip-not-held',
  'endpoint-down',
]);
const CHECKS: ReadonlySet<string> = new Set(['volumes-ready', 'endpoint']);

/** `nodes` is empty for a fault of the whole cluster. */
export function mayBeEdit(rule: string, nodes: readonly string[], pending: PendingEdits | undefined): boolean {
  return RULES.has(rule) && hasUndecidedNode(nodes, pending);
}

/** Adds the note to the hint of each failed check that such an edit would explain. */
export function notePossibleEdits(
  conditions: readonly Condition[],
  pending: PendingEdits | undefined,
): readonly Condition[] {
  return conditions.map((condition) => {
    const { name, stage, state, hint, nodes = [] } = condition;
    const followsFile = stage === 'parts' || CHECKS.has(name);
    if (state !== 'failed' || !followsFile || !hasUndecidedNode(nodes, pending)) return condition;

    return { ...condition, hint: hint === undefined ? MAY_BE_EDIT : `${hint} ${MAY_BE_EDIT}` };
  });
}

function hasUndecidedNode(nodes: readonly string[], pending: PendingEdits | undefined): boolean {
  return pending?.undecidedNodes?.some((node) => nodes.length === 0 || nodes.includes(node)) === true;
}
