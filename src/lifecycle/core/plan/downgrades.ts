/** Requires consent for each node that would be downgraded, since a file that is behind the cluster is usually an old copy. */
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { consentToken, type Consent } from '../consent/consent.ts';
import type { Draft } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { VersionDowngrade } from '../step/traits.ts';
import { confirmFlag, consentHint } from '../consent/offer.ts';

export function downgradeConsents(step: Step): readonly Consent[] {
  const { downgrade } = traitsOf(step);
  const { node } = step;
  if (downgrade === undefined || node === undefined) return [];
  const loss = `${node} would be downgraded from ${downgrade.product} ${downgrade.from} to ${downgrade.to}`;
  return [{ action: 'downgrade', subject: node, node, loss, need: 'required', hint: outdatedFileHint(downgrade) }];
}

/** Returns one finding per distinct downgrade. */
export function downgradeFindings({ steps, input }: Draft): readonly Finding[] {
  const downgrades = new Map<string, { readonly downgrade: VersionDowngrade; readonly consents: Consent[] }>();
  for (const step of steps) {
    const downgrade = traitsOf(step).downgrade;
    if (downgrade === undefined) continue;
    const known = downgrades.get(JSON.stringify(downgrade)) ?? { downgrade, consents: [] };
    known.consents.push(...downgradeConsents(step));
    downgrades.set(JSON.stringify(downgrade), known);
  }

  return [...downgrades.values()].map(({ downgrade, consents }) => {
    const nodes = [...new Set(consents.map(({ subject }) => subject))];
    const missing = consents.map(consentToken).filter((token) => input.confirmed?.has(token) !== true);

    return {
      ...byRule('downgrade'),
      message: `the cluster file specifies an older version than the cluster runs: ${downgrade.product} ${downgrade.to} is a downgrade from ${downgrade.from} for ${nodes.join(', ')}`,
      ...(missing.length > 0 && {
        ...consentHint`${outdatedFileHint(downgrade)} The downgrade needs ${confirmFlag(missing)}.`,
      }),
    };
  });
}

function outdatedFileHint({ product, from }: VersionDowngrade): string {
  return `If the file is an old copy, fetch the newer one, or set \`${product.toLowerCase()}: ${from}\`.`;
}
