/** Carries the texts that `ichor-commits` hashes for a difference. They are kept under a symbol, which no JSON and no message contains. */
import { hashedText } from '../../talos/settings/stored-text.ts';
import type { ConfigDifference } from './diff.ts';

type ShownValues = Pick<ConfigDifference, 'from' | 'to' | 'content'>;

export interface HashedTexts {
  readonly from: string | undefined;
  readonly to: string | undefined;
}

const FOR_DIGESTS = Symbol('values for digests');

/** The values to show, together with the texts to hash if those differ. */
export function withDigestedForm<Values extends ShownValues>(
  shown: Values,
  keys: readonly string[],
  [from, to]: readonly [unknown, unknown],
): Values {
  const hashed: HashedTexts = {
    from: shown.from === undefined ? undefined : hashedText(keys, from),
    to: shown.to === undefined ? undefined : hashedText(keys, to),
  };
  const visible = visibleTexts(shown);

  return hashed.from === visible.from && hashed.to === visible.to ? shown : { ...shown, [FOR_DIGESTS]: () => hashed };
}

/** The result may hold a secret, and must never be shown or stored. */
export function digestedForm(difference: ConfigDifference): HashedTexts {
  const hashed: unknown = Reflect.get(difference, FOR_DIGESTS);

  // The values of a setting that is newer than Ichor are never described.
  return typeof hashed === 'function' && difference.isUnknown !== true ? hashed() : visibleTexts(difference);
}

function visibleTexts({ from, to, content }: ShownValues): HashedTexts {
  return { from: content?.from ?? from, to: content?.to ?? to };
}
