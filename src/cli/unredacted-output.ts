/** The exception to redaction, for output whose purpose is a secret or a file that must stay whole. `tools/lint/exits.json` names who may use it. */
import type { IchorContext } from './context.ts';

/** Returns a context whose output is not redacted. Pass it only to the one call that prints the result. */
export function unredacted(context: IchorContext): IchorContext {
  return { ...context, redactor: { ...context.redactor, redact: (text) => text, redactJson: (value) => value } };
}
