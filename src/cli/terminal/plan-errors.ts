/** Renders the errors of a plan. They come first on the screen, and the advice on how to fix them comes last. */
import { mergeAcrossNodes } from '../../app/views/merged-findings.ts';
import { plural } from '../../base/plural.ts';
import { acceptanceHint } from '../../spec/accept.ts';
import type { Finding } from '../../spec/finding.ts';
import { renderShortFindings } from './findings.ts';
import type { PlanScreen } from './plan-screen.ts';
import { wrapText } from './wrap.ts';

export interface ErrorScreen {
  readonly errors: readonly Finding[];
  readonly advice: string;
}

/** If all errors have the same hint, it becomes the closing advice. Otherwise each error keeps its own hint. */
export function withAdviceLast(errors: readonly Finding[]): ErrorScreen {
  const [hint, ...otherHints] = new Set(mergeAcrossNodes(errors).map(adviceFor));
  if (hint === undefined || otherHints.length > 0) return { errors, advice: fixAndRetryText(errors) };

  return { errors: errors.map((error) => ({ ...error, hint: undefined, stops: undefined })), advice: hint };
}

export function fixAndRetryText(errors: readonly Finding[]): string {
  return `Fix the ${plural(mergeAcrossNodes(errors).length, 'error', 'errors')}, then run the command again.`;
}

export function renderErrors(
  errors: readonly Finding[],
  { colours, columns }: Pick<PlanScreen, 'colours' | 'columns'>,
): string {
  const merged = mergeAcrossNodes(errors);
  const hints = merged.map(adviceFor);

  // Neighbours that share a hint get it once, after the last of them.
  const shown = merged.map((error, index) => ({
    ...error,
    hint: hints[index] === hints[index + 1] ? undefined : hints[index],
    stops: undefined,
  }));

  return wrapText(renderShortFindings(shown, colours).trimEnd(), columns);
}

export function renderAdvice(advice: string, columns: number | undefined): string {
  return wrapText(`What to do\n${advice.replaceAll(/^/gm, '  ')}`, columns);
}

function adviceFor(error: Finding): string | undefined {
  const acceptance = error.stops === undefined ? '' : acceptanceHint([error]);

  return [error.hint, acceptance].filter(Boolean).join(' ') || undefined;
}
