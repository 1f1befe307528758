/** The consents that a plan still lacks, for one command that gives them all. */
import { consentTokens, type ConsentToken } from '../consent/consent.ts';
import { pendingDifferences, type Plan } from './plan.ts';

/** Includes the consents for which a run does not ask, if a change waits for them. */
export function openConsentTokens(plan: Plan): readonly ConsentToken[] {
  const { consents = [] } = plan;
  const given = consentTokens(consents.filter(({ givenAs }) => givenAs !== undefined));
  const open = consentTokens(consents.filter(({ need, givenAs }) => need !== 'override' && givenAs === undefined));
  const awaited = pendingDifferences(plan).flatMap(({ confirm = [] }) => confirm);
  return [...new Set([...open, ...awaited.filter((token) => !given.includes(token))])];
}

/** True if the plan lacks consents of several kinds, so that none of its hints has a flag that would be enough. */
export function lacksSeveralConsents(plan: Plan): boolean {
  const hasOffer = plan.consents?.some(({ need, givenAs }) => need === 'optional' && givenAs === undefined) === true;
  const isWaiting = hasOffer || pendingDifferences(plan).some(({ confirm }) => confirm !== undefined);
  return isWaiting && new Set(openConsentTokens(plan).map((token) => token.split(':', 1)[0])).size > 1;
}
