/**
 * The record `ichor-commits` holds keyed digests of a difference's values, as earlier releases described them. Where Ichor now
 * shows more or less than those did, a difference carries the earlier description under a symbol, which no JSON and no message contains.
 */
import type { ConfigDifference } from './diff.ts';

export type DescribedValues = Pick<ConfigDifference, 'from' | 'to' | 'content'>;

const FOR_DIGESTS = Symbol('values for digests');

/** The values to show, together with those to hash if they differ. */
export function withDigestedForm<Values extends DescribedValues>(shown: Values, forDigests: DescribedValues): Values {
  const isSame = JSON.stringify(shown) === JSON.stringify(forDigests);

  return isSame ? shown : { ...shown, [FOR_DIGESTS]: () => forDigests };
}

/** The difference as it is hashed or compared with another. The result may hold a secret, and must never be shown or stored. */
export function digestedForm(difference: ConfigDifference): ConfigDifference {
  const describe: unknown = Reflect.get(difference, FOR_DIGESTS);

  // The values of a setting that is newer than Ichor were never described.
  if (typeof describe !== 'function' || difference.isUnknown === true) return difference;

  const { content: _shown, ...rest } = difference;
  return { ...rest, ...describe() };
}
