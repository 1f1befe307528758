/** Requires consent for Talos settings that this version of Ichor does not know, since it cannot predict their effect. */
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import type { Consent } from '../core/consent/consent.ts';
import { isSendable } from './config-differences.ts';
import { requestConsent, type Draft } from '../core/step/draft.ts';
import { acceptsConfigChanges } from '../core/step/repairs.ts';
import { sectionOfSetting } from '../../talos/settings/setting.ts';

/** One consent covers a document kind, or a field of the `v1alpha1` document, on all nodes. */
export function unknownChangeConsent(difference: ConfigDifference): Consent {
  const subject = sectionOfSetting(difference);
  const loss = `Ichor does not know what ${subject} does on a running node. It tries the setting on one node at a time, and reverts it unless the node stays healthy`;
  return { action: 'send', subject, loss, need: 'optional' };
}

/** Returns the unknown changes that the user allowed. Also asks about changes that await an upgrade, so that this run can send them later. */
export function consentedUnknownChanges(
  draft: Draft,
  observed: NodeObservation,
  mayTry: () => boolean,
): readonly ConfigDifference[] {
  const config = valueOf(observed.facts.config);
  if (config === undefined || !acceptsConfigChanges(observed)) return [];

  return config.differences.filter(({ awaitsUpgrade, ...difference }) => {
    if (difference.effect?.kind !== 'unknown' || !isSendable(difference, config)) return false;
    const isAllowed = requestConsent(draft, unknownChangeConsent(difference));
    return mayTry() && isAllowed && awaitsUpgrade !== true;
  });
}
