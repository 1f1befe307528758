/** Reads the lines of `known_hosts`, whether a flag, `ssh-keyscan` or the cluster file gives them. */
import { createHash, createHmac } from 'node:crypto';
import type { RepositoryProblem, RepositoryUrl } from './repository-url.ts';

export interface HostKey {
  /** A line of `known_hosts`. */
  readonly line: string;
  /** `ssh-ed25519 SHA256:…` */
  readonly fingerprint: string;
}

type Server = Pick<RepositoryUrl, 'host' | 'port'>;

interface Entry {
  readonly number: number;
  readonly marker: string | undefined;
  readonly names: string;
  readonly type: string;
  readonly key: string;
}

/** A server has one key of each type, and a few more during a rotation. */
const MAX_KEYS = 32;
/** What a Secret or a ConfigMap can hold. */
const MAX_SENT_BYTES = 1024 * 1024;

/** The server's whole keys, each once, without the revoked ones. */
export function hostKeysIn(text: string, server: Server): readonly HostKey[] {
  const entries = entriesOf(text);
  const revoked = new Set(entries.filter(({ marker }) => marker === '@revoked').map(({ key }) => key));
  const own = entries.filter((one) => one.marker === undefined && !revoked.has(one.key) && isFor(one, server));

  return [...new Map(own.map((one) => [one.key, one])).values()]
    .filter(isWhole)
    .map(({ type, key }) => {
      const hash = createHash('sha256').update(Buffer.from(key, 'base64')).digest('base64').replaceAll('=', '');
      return { line: `${nameOf(server)} ${type} ${key}`, fingerprint: `${type} SHA256:${hash}` };
    })
    .toSorted((left, right) => left.line.localeCompare(right.line));
}

/**
 * Why the text does not identify the server. The message lacks its subject. `use` says whether only the server's keys are picked from the text, or
 * all of it is sent: Flux then fails on any damaged line (fluxcd/pkg ssh/knownhosts).
 */
export function knownHostsProblem(text: string, server: Server, use: 'picked' | 'sent'): RepositoryProblem | undefined {
  const hint = `Give the lines that \`ssh-keyscan ${keyscanArguments(server).join(' ')}\` prints, after you have checked them.`;
  const certain = (message: string): RepositoryProblem => ({ message, hint, isCertain: true });
  if (use === 'sent' && Buffer.byteLength(text) > MAX_SENT_BYTES) return certain('is larger than 1 MiB');

  const entries = entriesOf(text);
  const own = entries.filter((one) => isFor(one, server));
  if (own.length === 0 && entries.some(({ type }) => type.startsWith('AAAA')))
    return certain('has a key without a host name before it');

  const damaged = (use === 'sent' ? entries : own).find((one) => !isWhole(one));
  if (damaged !== undefined) return certain(`has no whole key in line ${damaged.number}: it may be cut off or wrapped`);

  const { length } = hostKeysIn(text, server);
  if (use === 'picked' && length > MAX_KEYS) return certain(`has more than ${MAX_KEYS} keys of ${nameOf(server)}`);
  if (length > 0 || (use === 'sent' && own.some(({ marker }) => marker === '@cert-authority'))) return undefined;
  if (own.length > 0) return certain(`has only revoked keys or certificate authorities for ${nameOf(server)}`);

  const hasOtherPort = entries.some(
    (one) => isFor(one, { ...server, port: '' }) || one.names.includes(`[${bareHost(server)}]:`),
  );
  return certain(`has no key of ${nameOf(server)}${hasOtherPort ? ', only keys for another port' : ''}`);
}

export function keyscanArguments(server: Server): readonly string[] {
  return [...(server.port === '' ? [] : ['-p', server.port]), bareHost(server)];
}

function entriesOf(text: string): readonly Entry[] {
  return text.split('\n').flatMap((line, index) => {
    const words = line.trim().split(/\s+/, 4);
    const marker = words[0]?.startsWith('@') === true ? words.shift() : undefined;
    const [names = '', type = '', key = ''] = words;
    return names === '' || names.startsWith('#') ? [] : [{ number: index + 1, marker, names, type, key }];
  });
}

function bareHost({ host }: Server): string {
  return host.replaceAll(/[[\]]/g, '').toLowerCase();
}

function nameOf(server: Server): string {
  return server.port === '' || server.port === '22' ? bareHost(server) : `[${bareHost(server)}]:${server.port}`;
}

function isFor({ names }: Entry, server: Server): boolean {
  // With `HashKnownHosts`, OpenSSH writes `|1|SALT|HASH` in place of a name.
  const [, salt, hash] = /^\|1\|([^|]+)\|(.+)$/.exec(names) ?? [];
  if (salt !== undefined)
    return createHmac('sha1', Buffer.from(salt, 'base64')).update(nameOf(server)).digest('base64') === hash;

  const host = bareHost(server);
  const port = server.port || '22';

  // Go's reader also takes the last two spellings.
  const spellings = [nameOf(server), `[${host}]:${port}`, `${host}:${port}`];
  const matching = names
    .toLowerCase()
    .split(',')
    .filter((pattern) => spellings.some((name) => matches(pattern.replace(/^!/, ''), name)));

  return matching.length > 0 && !matching.some((pattern) => pattern.startsWith('!'));
}

/** Matches `*` and `?` without backtracking. `ends` are the lengths of the name's beginnings that fit so far. */
function matches(pattern: string, name: string): boolean {
  let ends = [0];
  for (const sign of pattern) {
    const [first] = ends;
    if (first === undefined) return false;
    ends =
      sign === '*'
        ? Array.from({ length: name.length - first + 1 }, (_, more) => first + more)
        : ends.filter((at) => at < name.length && (sign === '?' || sign === name[at])).map((at) => at + 1);
  }

  return ends.includes(name.length);
}

/** A key is a row of fields, each after its length (RFC 4253, section 6.6). Only Ed25519 has fewer than three. */
function isWhole({ key }: Entry): boolean {
  if (key.length % 4 !== 0 || /[^A-Za-z\d+/=]/.test(key)) return false;
  const bytes = Buffer.from(key, 'base64');
  let at = 0;
  let fields = 0;
  for (; at + 4 <= bytes.length; fields += 1) at += 4 + bytes.readUInt32BE(at);
  return at === bytes.length && fields >= (bytes.includes('ssh-ed25519') ? 2 : 3);
}
