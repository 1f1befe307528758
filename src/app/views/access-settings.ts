/**
 * Words firewall rules, OIDC issuers and audit rules, so that a person can review them. It reads only the content that the observer has
 * redacted, and leaves none of it out: what a sentence has no words for follows it as `path: value`.
 */
import { withContentShown, type ConfigDifference } from '../../observe/machine-config/diff.ts';
import { leavesOf } from '../../render/patch-place.ts';
import { showValue } from '../../talos/settings/shown.ts';
import { LEGACY_KIND, parseSetting, entryIndex } from '../../talos/settings/setting.ts';
import { FIREWALL_RULES, FIREWALL_DEFAULT } from '../../talos/settings/rows/network.ts';
import { AUDIT_RULES, TOKEN_ISSUERS } from '../../talos/settings/rows/control-plane.ts';

/** True for a change to a node's network or to the API server, which a plan never cuts from its list. */
export function mayDecideAccess({ effect }: ConfigDifference): boolean {
  return effect?.kind === 'network' || effect?.services?.includes('kube-apiserver') === true;
}

/** One text for each rule or issuer that comes or goes. Undefined for any other setting, and for content that cannot be read back. */
export function accessTexts(difference: ConfigDifference): readonly string[] | undefined {
  const { from, to } = withContentShown(difference);
  const removed = from === undefined ? [] : describe(difference, from);
  const added = to === undefined ? [] : describe(difference, to);
  if (removed === undefined || added === undefined || removed.length + added.length === 0) return undefined;
  return [...removed.map((text) => `remove ${text}`), ...added.map((text) => `add ${text}`)];
}

function describe(difference: ConfigDifference, content: string): readonly string[] | undefined {
  if (AUDIT_RULES.isEntry(difference))
    return [`audit rule ${(entryIndex(difference) ?? 0) + 1}: ${content.replace(/^\{(.*)\}$/, '$1')}`];

  if (FIREWALL_DEFAULT.is(difference)) return eachEntry(content, firewallDefault);

  if (FIREWALL_RULES.is(difference))
    return eachEntry(content, (take) => `firewall rule ${parseSetting(difference).name}: ${firewallRule(take)}`);

  return TOKEN_ISSUERS.is(difference) || TOKEN_ISSUERS.isEntry(difference) ? eachEntry(content, issuer) : undefined;
}

/** Returns the values at or below a path, and counts them as shown. */
type Take = (path: string) => readonly string[];

function eachEntry(content: string, word: (take: Take) => string): readonly string[] | undefined {
  const value = readContent(content);
  if (
    typeof value !== 'object' ||
    showValue({ document: LEGACY_KIND, keys: [], origin: 'file' }, value, 'content') !== content
  )
    return undefined;

  return [value].flat().map((entry) => {
    const left = new Map(leavesOf(entry).map(({ keys, value: text }) => [keys.join('.'), text]));
    const sentence = word((path) =>
      [...left].flatMap(([key, text]) => (`${key}.`.startsWith(`${path}.`) && left.delete(key) ? text : [])),
    );
    return [sentence, ...[...left].map(([key, text]) => `${key}: ${text}`)].join('; ');
  });
}

/** The inverse of `shownContent`, as far as there is one: that text is not escaped, so the caller must check the result against it. */
function readContent(content: string): unknown {
  let rest = content;
  const eat = (pattern: RegExp): string => {
    const [text = ''] = pattern.exec(rest) ?? [];
    rest = rest.slice(text.length);
    return text;
  };
  const read = (): unknown => {
    const open = eat(/^[[{]/);
    if (open === '') return eat(/^.*?(?=, |[\]}]|$)/).replace(/^""$/, '');

    const entries: [string, unknown][] = [];
    if (!/^[\]}]/.test(rest))
      do entries.push([open === '{' ? eat(/^\w+: /).slice(0, -2) : '', read()]);
      while (eat(/^, /) !== '');

    eat(/^[\]}]/);
    return open === '{' ? Object.fromEntries(entries) : entries.map(([, value]) => value);
  };

  return read();
}

function firewallDefault(take: Take): string {
  return `firewall default: ${take('ingress').join() || 'accept'} ingress on ports without a rule`;
}

function firewallRule(take: Take): string {
  const sources: string[] = [];
  for (;;) {
    const [subnet] = take(`ingress.${sources.length}.subnet`);
    if (subnet === undefined) break;
    sources.push([subnet, ...take(`ingress.${sources.length}.except`)].join(' except '));
  }

  const ports = [...take('portSelector.protocol'), take('portSelector.ports').join(', ')].join(' ');
  return `${ports} from ${sources.join(', ') || 'nowhere'}`;
}

function issuer(take: Take): string {
  const mapped = (what: string, key: string): readonly string[] =>
    take(`claimMappings.${key}.claim`).map((claim) => {
      const prefix = take(`claimMappings.${key}.prefix`).join();
      return `${what} from claim ${claim} (${prefix === '' ? 'no prefix' : `prefix ${prefix}`})`;
    });
  return [
    `OIDC issuer ${take('issuer.url').join()}`,
    `client ${take('issuer.audiences').join(', ')}`,
    ...mapped('user name', 'username'),
    ...mapped('groups', 'groups'),
  ].join('; ');
}
