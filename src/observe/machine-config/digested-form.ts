/** Carries the texts that `ichor-commits` hashes for a difference. They are kept under a symbol, which no JSON and no message contains. */
import { hashedText } from '../../talos/settings/stored-text.ts';
import type { ConfigDifference } from './diff.ts';
import { canonicalJson } from './digest.ts';

type ShownValues = Pick<ConfigDifference, 'from' | 'to' | 'content'>;

export interface HashedTexts {
  readonly from: string | undefined;
  readonly to: string | undefined;
}

interface DigestedForms {
  readonly hashed: HashedTexts;
  readonly exact: HashedTexts;
}

/** A text that leaves out some of its value, such as `(secret)` or `https://example.org/…`. */
const ABRIDGED = /[(…]/;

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
  const isAbridged = ABRIDGED.test(`${hashed.from}${hashed.to}`);
  if (!isAbridged && hashed.from === visible.from && hashed.to === visible.to) return shown;

  const forms = (): DigestedForms => ({
    hashed,
    exact: { from: exactText(hashed.from, from), to: exactText(hashed.to, to) },
  });

  return { ...shown, [FOR_DIGESTS]: forms };
}

/** The result may hold a secret, and must never be shown or stored. */
export function digestedForm(difference: ConfigDifference): HashedTexts {
  // The values of a setting that is newer than Ichor are never described.
  return (difference.isUnknown === true ? undefined : formsOf(difference)?.hashed) ?? visibleTexts(difference);
}

/** Like `digestedForm`, but two passwords get different texts. The result must never be shown or stored. */
export function exactForm(difference: ConfigDifference): HashedTexts {
  return formsOf(difference)?.exact ?? visibleTexts(difference);
}

function formsOf(difference: ConfigDifference): DigestedForms | undefined {
  const forms: unknown = Reflect.get(difference, FOR_DIGESTS);
  return typeof forms === 'function' ? forms() : undefined;
}

function exactText(hashed: string | undefined, value: unknown): string | undefined {
  return ABRIDGED.test(hashed ?? '') ? canonicalJson(value) : hashed;
}

function visibleTexts({ from, to, content }: ShownValues): HashedTexts {
  return { from: content?.from ?? from, to: content?.to ?? to };
}
