/** Collects the consents that a plan still lacks, for one command that gives them all. */
import { IchorError } from '../../../base/errors.ts';
import { consentTokens, type Consent, type ConsentToken } from '../consent/consent.ts';
import { pendingDifferences, type Plan } from './plan.ts';

/** Includes the consents for which a run does not ask, if a change waits for them. */
export function openConsentTokens(plan: Plan): readonly ConsentToken[] {
  const { consents = [] } = plan;
  const given = consentTokens(consents.filter(({ givenAs }) => givenAs !== undefined));
  const open = consentTokens(consents.filter(({ need, givenAs }) => need !== 'override' && givenAs === undefined));
  const awaited = pendingDifferences(plan).flatMap(({ confirm = [] }) => confirm);
  return [...new Set([...open, ...awaited.filter((token) => !given.includes(token))])];
}

/** Returns the consents for a line that a person may copy. It never has a `skip:`, since nobody should switch a check off in passing. */
export function consentsToCopy(tokens: readonly ConsentToken[]): readonly ConsentToken[] {
  return [...new Set(tokens)].filter((token) => !token.startsWith('skip:'));
}

/** This error refuses a run that lacks nothing but consents. */
export class MissingConsents extends IchorError {
  /** The run cannot begin without these consents. */
  readonly required: readonly Consent[];
  /** All consents that the plan lacks, including those for the changes that it would leave out. */
  readonly tokens: readonly ConsentToken[];

  constructor(message: string, { hint, required, tokens }: Pick<MissingConsents, 'hint' | 'required' | 'tokens'>) {
    super('refused', message, hint === undefined ? {} : { hint });
    this.required = required;
    this.tokens = tokens;
  }
}

/** Returns true if the plan lacks consents of several kinds, so that none of its hints has a flag that would be enough. */
export function lacksSeveralConsents(plan: Plan): boolean {
  const hasOffer = plan.consents?.some(({ need, givenAs }) => need === 'optional' && givenAs === undefined) === true;
  const isWaiting = hasOffer || pendingDifferences(plan).some(({ confirm }) => confirm !== undefined);
  return isWaiting && new Set(openConsentTokens(plan).map((token) => token.split(':', 1)[0])).size > 1;
}
