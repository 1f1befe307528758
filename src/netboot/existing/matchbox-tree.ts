/**
 * Reads an existing matchbox data folder and matches machines to groups and profiles as matchbox does. Broken entries are reported, not
 * silently skipped. Pure; files are passed as text.
 */
import { parseJsonFile } from '../../base/json-file.ts';
import { isRecord } from '../../spec/patch-facts.ts';
import { commandEndIn } from '../ipxe/words.ts';
import { parseMac } from '../mac.ts';

export interface MatchboxTree {
  /** Errors found in the folder, as messages for the user. */
  readonly problems: readonly string[];
  /** Matches the labels from a machine's query string. Undefined if no group matches or the group has no profile. */
  find(labels: ReadonlyMap<string, string>): MatchboxBoot | undefined;
}

export interface MatchboxBoot {
  readonly group: string;
  readonly kernel: string;
  readonly initrd: readonly string[];
  /** The kernel arguments without `talos.config*`, because this server does not expose machine configs openly. */
  readonly args: readonly string[];
}

interface Group {
  readonly id: string;
  readonly profile: string;
  readonly selector: readonly (readonly [string, string])[];
}

/** `files` is keyed by relative path, such as `groups/cp-1.json`. */
export function readMatchboxTree(files: ReadonlyMap<string, string>): MatchboxTree {
  const problems: string[] = [];
  const groups: Group[] = [];
  const profiles = new Map<string, Omit<MatchboxBoot, 'group'>>();

  for (const [path, text] of files) {
    const [folder = '', name = ''] = path.split('/');
    const value = parseJsonObject(text);
    const id = name.replace(/\.json$/, '');
    if (value === undefined) problems.push(`${path} is not valid JSON: matchbox skips it, and so does this server`);
    else if (folder === 'groups') groups.push(parseGroup(id, value));
    else if (folder === 'profiles') profiles.set(id, parseProfile(path, value, problems));
  }

  // Groups with more selectors come first. Ties are sorted by selector text, descending.
  const sorted = groups.toSorted(
    (one, other) => other.selector.length - one.selector.length || (selectorText(one) < selectorText(other) ? 1 : -1),
  );
  problems.push(...findGroupProblems(sorted, profiles));

  return {
    problems,
    find(labels) {
      const plain = normalizeLabels(labels);
      const group = sorted.find(({ selector }) => selector.every(([key, value]) => plain.get(key) === value));
      const profile = group === undefined ? undefined : profiles.get(group.profile);
      return group === undefined || profile === undefined || profile.kernel === ''
        ? undefined
        : { group: group.id, ...profile };
    },
  };
}

function parseGroup(id: string, value: Readonly<Record<string, unknown>>): Group {
  const selector = isRecord(value['selector']) ? Object.entries(value['selector']) : [];
  const pairs = selector.map(
    ([key, wanted]) => [key, key === 'mac' ? (parseMac(scalar(wanted)) ?? scalar(wanted)) : scalar(wanted)] as const,
  );

  return {
    id,
    profile: scalar(value['profile'] ?? ''),
    selector: pairs.toSorted(([one], [other]) => (one < other ? -1 : 1)),
  };
}

function parseProfile(
  path: string,
  value: Readonly<Record<string, unknown>>,
  problems: string[],
): Omit<MatchboxBoot, 'group'> {
  const boot = isRecord(value['boot']) ? value['boot'] : {};
  const list = (one: unknown): readonly string[] => (Array.isArray(one) ? one.map(scalar) : []);
  const kernel = typeof boot['kernel'] === 'string' ? boot['kernel'] : '';
  const initrd = list(boot['initrd']);
  const entries = list(boot['args']);
  if ([kernel, ...initrd, ...entries].some((text) => commandEndIn(text) !== undefined)) {
    problems.push(
      `${path} is not served: its \`boot\` section contains a line break, ";", "&&", "||" or "#", which would end the iPXE command`,
    );
    return { kernel: '', initrd: [], args: [] };
  }

  // matchbox joins the entries with spaces, so any of them, even the kernel's, may hold several arguments.
  const [file = '', ...args] = [kernel.trim(), ...entries].join(' ').trimEnd().split(/\s+/);
  const isConfig = (argument: string): boolean => /^"?talos\.config(?:[.=]|$)/.test(argument);

  if (args.some(isConfig))
    problems.push(
      `${path} sets talos.config, which is ignored: machines use the protected config server instead (--arm), or wait in maintenance`,
    );

  return { kernel: file, initrd, args: args.filter((argument) => !isConfig(argument)) };
}

/** Labels that matchbox' own script sends; a selector may also use others, which users add to the URL. */
const LABELS: ReadonlySet<string> = new Set(['uuid', 'mac', 'domain', 'hostname', 'serial', 'arch']);

function findGroupProblems(groups: readonly Group[], profiles: ReadonlyMap<string, unknown>): readonly string[] {
  const seen = new Map<string, string>();
  return groups.flatMap((group) => {
    const place = `groups/${group.id}.json`;
    const problems: string[] = [];

    if (!profiles.has(group.profile))
      problems.push(
        `${place} refers to the profile ${JSON.stringify(group.profile)}, which does not exist: its machines get nothing`,
      );

    for (const [key, value] of group.selector) {
      if (key === 'mac' && parseMac(value) === undefined)
        problems.push(`${place} matches no machine: ${JSON.stringify(value)} is not a MAC address`);
      else if (!LABELS.has(key) && LABELS.has(key.toLowerCase()))
        problems.push(`${place} matches no machine: its selector must use ${key.toLowerCase()}, not ${key}`);
    }

    const before = seen.get(selectorText(group));
    if (before === undefined) seen.set(selectorText(group), group.id);
    else problems.push(`${place} is never chosen: groups/${before}.json matches the same machines`);
    return problems;
  });
}

function normalizeLabels(labels: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const mac = parseMac(labels.get('mac') ?? '');
  return new Map([
    ...[...labels].filter(([key]) => key !== 'mac'),
    ...(mac === undefined ? [] : [['mac', mac] as const]),
  ]);
}

/** Converts a JSON value to text. Avoids `String()`, which throws for an object that has a `toString` key. */
function scalar(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function selectorText({ selector }: Group): string {
  return selector.map(([key, value]) => `${key}=${value}`).join(',');
}

function parseJsonObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value = parseJsonFile(text, '', '');
    return isRecord(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
