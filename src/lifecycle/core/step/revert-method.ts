/** Says from a step's traits whether its change can be taken back (docs/design/40-a-broken-change-is-taken-back.md). */
import { IchorError, type IchorErrorOptions } from '../../../base/errors.ts';
import { minorOf, tryParseVersion } from '../../../catalog/version.ts';
import type { Cluster } from '../../../spec/model.ts';
import { kindOf, traitsOf } from './step-kind.ts';
import type { Step } from './step.ts';

export type RevertMethod =
  /** The node gets its former settings. */
  | { readonly kind: 'config' }
  /** The node gets its former version or image, but only for a failure of its own. */
  | { readonly kind: 'version' }
  /** The CNI gets its previous Helm values. */
  | { readonly kind: 'values' }
  /** Neither this step nor an earlier one on its node is taken back. `why` follows "since". */
  | { readonly kind: 'none'; readonly why: string }
  /** The step sends no config, or reverts its own change. */
  | { readonly kind: 'unconcerned' };

/** How long something that worked before a change may fail before it counts as broken. A certificate's approver may take a minute. */
export const GRACE_MS = 100_000;

export const CHANGES_A_VOLUME = 'it changes a volume';

export function revertsOnFailure({ limits }: Pick<Cluster, 'limits'>): boolean {
  return limits.onFailure === 'revert';
}

export function revertMethodOf(step: Step): RevertMethod {
  const why = whyIrreversible(step);
  if (why !== undefined) return { kind: 'none', why };

  const { isRevertible, upgrades, changesValues } = traitsOf(step);
  if (changesValues !== undefined) return { kind: 'values' };
  if (isRevertible !== true) return { kind: 'unconcerned' };

  return { kind: upgrades === undefined ? 'config' : 'version' };
}

export function changesCniValues(step: Step): boolean {
  return revertMethodOf(step).kind === 'values';
}

function whyIrreversible(step: Step): string | undefined {
  const { lasts, repairs, setsVersion, downgrade, followsBoot } = traitsOf(step);
  const { sendsConfig } = kindOf(step);
  if (lasts !== undefined) return lasts;
  if (sendsConfig === undefined) return undefined;

  if (repairs === true) return 'it is a repair, and the previous config may be broken too';
  if (sendsConfig === 'volumes') return CHANGES_A_VOLUME;
  if (followsBoot === true) return 'it is part of an install';
  if (downgrade !== undefined) return 'it is a downgrade';

  const isNewMinor = setsVersion?.product === 'Kubernetes' && !isSameMinor(setsVersion.from, setsVersion.to);
  return isNewMinor ? 'a new Kubernetes minor version may store data that the previous one cannot read' : undefined;
}

/** Returns false if either text is no version. */
export function isSameMinor(left: string, right: string): boolean {
  return [left, right].every((text) => tryParseVersion(text) !== undefined) && minorOf(left) === minorOf(right);
}

/** An action throws this if it has itself seen something fail that worked before this run's change. */
export class BrokenError extends IchorError {
  constructor(message: string, options: IchorErrorOptions) {
    super('failed', message, options);
  }
}
