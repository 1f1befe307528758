/** Builds the hints and reasons that name a consent, with their parts as values. */
import type { ConsentOffer } from '../../../spec/finding.ts';
import { confirmText, type ConsentToken } from './consent.ts';

export interface ConfirmFlag {
  readonly tokens: readonly ConsentToken[];
  readonly command: string;
}

export function confirmFlag(tokens: readonly ConsentToken[], command = ''): ConfirmFlag {
  return { tokens, command };
}

/** A template tag for a finding's hint. Exactly one of its values is a `confirmFlag`. */
export function consentHint(
  texts: TemplateStringsArray,
  ...values: readonly (string | ConfirmFlag)[]
): { readonly hint: string; readonly offer: ConsentOffer } {
  const offer = offerOf(texts, values);

  return { hint: offerText(offer), offer };
}

/** A template tag for the reason of a change that waits for consents. Exactly one of its values is a `confirmFlag`. */
export function consentReason(
  texts: TemplateStringsArray,
  ...values: readonly (string | ConfirmFlag)[]
): { readonly why: string; readonly offer: ConsentOffer; readonly confirm: readonly ConsentToken[] } {
  const offer = offerOf(texts, values);

  return { why: offerText(offer), offer, confirm: values.find(isFlag)?.tokens ?? [] };
}

export function offerText({ before, tokens, command, after }: ConsentOffer): string {
  return `${before}${confirmText(tokens, command)}${after}`;
}

function offerOf(texts: readonly string[], values: readonly (string | ConfirmFlag)[]): ConsentOffer {
  const [flag, ...others] = values.filter(isFlag);
  if (flag === undefined || others.length > 0) throw new TypeError('an offer needs exactly one flag');

  const parts = texts.flatMap((text, index) => [text, values[index] ?? '']);
  const at = parts.indexOf(flag);
  const joined = (some: readonly (string | ConfirmFlag)[]): string =>
    some.filter((part) => typeof part === 'string').join('');

  return { before: joined(parts.slice(0, at)), ...flag, after: joined(parts.slice(at + 1)) };
}

function isFlag(value: string | ConfirmFlag): value is ConfirmFlag {
  return typeof value !== 'string';
}
