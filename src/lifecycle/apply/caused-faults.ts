/** Tells the faults that a run has caused from those that it has only met. The fault's evidence must quote a setting that the run has sent. */
import { findProblems, type Cause } from '../../health/diagnose.ts';
import type { Evidence } from '../../health/evidence.ts';
import { quotedPart } from '../../health/origin/match.ts';
import { pathOf, questionOf } from '../../health/origin/trace.ts';
import { isError, type Problem } from '../../health/rule.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { isWholeDocument, nameOfDocument, overlapsSetting } from '../../talos/settings/setting.ts';
import type { Progress, Run } from '../core/runner/operation.ts';
import { sends } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';

interface SentSetting {
  readonly step: Step;
  readonly difference: ConfigDifference;
}

/** Kept apart from the progress itself, which becomes the run's result. */
const sentByRun = new WeakMap<Progress, readonly SentSetting[]>();

/** Call it before a round's steps. Afterwards the nodes no longer show these differences. */
export function noteSentSettings({ input, progress, steps }: Run): void {
  const sent = steps.flatMap((step) => {
    const seen = nodeIn(input.observation, step.node ?? '');
    const differences = (seen && valueOf(seen.facts.config))?.differences ?? [];

    return differences.filter((difference) => sends(step, difference)).map((difference) => ({ step, difference }));
  });

  sentByRun.set(progress, [...(sentByRun.get(progress) ?? []), ...sent]);
}

export function findCausedFault(
  { progress }: Run,
  { causes, evidence }: { readonly causes: readonly Cause[]; readonly evidence: Evidence | undefined },
): Cause | undefined {
  const sent = (sentByRun.get(progress) ?? []).filter(({ step }) =>
    progress.outcomes.some((outcome) => outcome.kind === 'done' && outcome.step.id === step.id),
  );
  if (sent.length === 0 || evidence === undefined || causes.every(({ severity }) => severity !== 'error'))
    return undefined;

  const caused = findProblems(evidence).filter((problem) => problem.some(isError) && comesOf(problem, sent, evidence));

  return causes.find(({ rule, nodes }) =>
    caused.some(([first]) => first.rule.id === rule && (first.node === undefined || nodes.includes(first.node))),
  );
}

function comesOf(problem: Problem, sent: readonly SentSetting[], evidence: Evidence): boolean {
  const { nodes, patterns, text } = questionOf(problem, evidence);
  const suspects = sent
    .filter(({ step }) => nodes.includes(step.node ?? ''))
    .map(({ difference }) => difference)
    .filter((difference) => patterns.some((pattern) => overlapsSetting(difference, pathOf(pattern))));
  const isQuoted = (value: string | undefined): boolean => quotedPart(text, value ?? '') !== undefined;
  const quotesDocument = (difference: ConfigDifference, change: ConfigDifference['change']): boolean =>
    difference.change === change && isWholeDocument(difference) && isQuoted(nameOfDocument(difference));

  // A value that only moves, as when a config is rewritten in newer documents, was at fault before.
  return (
    suspects.some(
      (difference) => isQuoted(difference.content?.to ?? difference.to) || quotesDocument(difference, 'added'),
    ) &&
    !suspects.some(
      (difference) => isQuoted(difference.content?.from ?? difference.from) || quotesDocument(difference, 'removed'),
    )
  );
}
