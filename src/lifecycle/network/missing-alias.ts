/** Proves from a machine's MAC addresses that no card will get an alias. Other properties of a card, such as its driver, count as unknown. */
import { CelScalar, celEnv, celFunc, parse, plan } from '@bufbuild/cel';
import { matchesGlob } from '../../base/glob.ts';
import type { ObservedLink } from '../../observe/facts/observation.ts';
import { textAt, type ConfigRecord } from '../../talos/effective/accessors.ts';
import { aliasFor } from '../../talos/effective/link-alias.ts';

/** True only if it is certain. `net2` of the alias `net%d` needs three matching cards. */
export function isAliasMissing(
  name: string,
  documents: readonly ConfigRecord[],
  cards: readonly ObservedLink[],
): boolean {
  const aliases = documents.filter((one) => one['kind'] === 'LinkAliasConfig');
  const names = aliases.map((one) => textAt(one, 'name') ?? '');
  const alias = aliasFor(name, names);
  if (alias === undefined) return false;

  const match = textAt(aliases[names.indexOf(alias)], 'selector', 'match');
  if (match === undefined) return false;

  const index = alias === name ? 0 : Number(name.slice(alias.indexOf('%d')));
  return cards.filter((card) => mayMatch(match, card)).length <= index;
}

const ENVIRONMENT = celEnv({
  funcs: [
    celFunc('glob', [CelScalar.STRING, CelScalar.STRING], CelScalar.BOOL, matchesGlob),
    celFunc('mac', [CelScalar.BYTES], CelScalar.STRING, (bytes) =>
      [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join(':'),
    ),
  ],
});

/** An unknown field is an error in CEL, which `&&` and `||` ignore only if their other side decides. */
function mayMatch(match: string, { mac, permanentMac }: ObservedLink): boolean {
  // `has` would take an unknown field for an unset one.
  if (/\bhas\s*\(/.test(match)) return true;

  // A card takes its permanent address back when it leaves a bond, and a virtual card may have none.
  const cases: readonly (readonly [string, string])[] =
    permanentMac === undefined
      ? [
          [mac, mac],
          [mac, ''],
        ]
      : [
          [mac, permanentMac],
          [permanentMac, permanentMac],
        ];

  try {
    const evaluate = plan(ENVIRONMENT, parse(match));
    return cases.some(([current, permanent]) => {
      const link = new Map([
        ['hardware_addr', bytesOf(current)],
        ['permanent_addr', bytesOf(permanent)],
      ]);
      return evaluate({ link }) !== false;
    });
  } catch {
    // Validation reports a malformed expression.
    return true;
  }
}

function bytesOf(mac: string): Uint8Array {
  return Uint8Array.from(mac.match(/\w\w/g) ?? [], (pair) => Number.parseInt(pair, 16));
}
