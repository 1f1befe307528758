/**
 * Searches every version of every file of a clone for secrets. Encrypting or deleting a file does not take it out of the history. Git is
 * given no value: it only streams each distinct content once.
 */
import { messageOf } from '../../base/errors.ts';
import { counted } from '../../base/plural.ts';
import { wallClock } from '../../base/system.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { KnownSecret } from '../../secrets/known-secrets.ts';
import { LeakedKeySearch, type LeakedKey } from '../../secrets/leaked-keys.ts';
import { SecretSearch } from '../../secrets/secret-search.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Host } from '../environment/host.ts';
import { readBlobs, type BlobPart } from '../project/git-blobs.ts';
import { askGit, LOCAL_GIT_VARIABLES } from '../project/git-history.ts';
import { clientFindings, knownSecretFindings, shortList, unknownKeyFindings } from './history-findings.ts';

export interface HistoryRequest {
  readonly secrets: readonly KnownSecret[];
  /** Also finds anything that looks like a key or token, which needs no known secret. */
  readonly byShape: boolean;
}

export interface SearchedHistory {
  /** The number of distinct file contents. */
  readonly versions: number;
  readonly secrets: number;
  /** The files whose secrets were searched for. */
  readonly sources: readonly string[];
}

export interface HistoryResult {
  readonly findings: readonly Finding[];
  /** Absent if nothing was searched. */
  readonly searched?: SearchedHistory;
}

const PART_BYTES = 4 * 2 ** 20;
const MAX_PLACES = 100;
const OBJECTS = ['rev-list', '--objects', '--missing=print'];
/** Since Git 2.32. Without it, folders and commits are streamed too, and skipped. */
const ONLY_FILES = '--filter=object:type=blob';

/** `root` is the top of the clone. What Git cannot show is a notice. */
export async function searchHistory(
  host: Host,
  root: string,
  { secrets, byShape }: HistoryRequest,
): Promise<HistoryResult> {
  if (secrets.length === 0 && !byShape) return { findings: [] };

  const knownSearch = new SecretSearch(secrets);
  const keySearch = byShape ? new LeakedKeySearch(secrets, wallClock.date()) : undefined;
  const known = new Map<KnownSecret, Sighting<KnownSecret>>();
  const keys = new Map<string, Sighting<LeakedKey>>();
  let versions = 0;

  const gap = await readHistory(host, root, ({ name, bytes, isLast }) => {
    if (isLast) versions += 1;
    for (const secret of knownSearch.read(bytes, isLast)) addSighting(known, secret, secret, name);
    for (const key of keySearch?.read(bytes, isLast) ?? []) addSighting(keys, kindOfKey(key), key, name);
  });

  const knownLeaks = secrets.flatMap((secret) => known.get(secret) ?? []);
  const bundles = secrets.flatMap(({ file, name }) => (name === undefined ? [] : file));
  const findings = [
    ...knownSecretFindings(host.cwd, knownLeaks),
    ...clientFindings([...keys.values()]),
    ...unknownKeyFindings([...keys.values()], bundles),
    ...(gap === undefined ? [] : [gapFinding(gap)]),
  ];

  return {
    findings,
    searched: { versions, secrets: secrets.length, sources: [...new Set(secrets.map(({ file }) => file))] },
  };
}

export function searchedHistoryText({ versions, secrets, sources }: SearchedHistory, byShape: boolean): string {
  const targets = [
    ...(secrets === 0 ? [] : [`${counted(secrets, 'secret')} (from ${shortList(sources)})`]),
    ...(byShape ? ['anything that looks like a key or token'] : []),
  ];

  return `Searched the history of all branches and tags (${counted(versions, 'file version')}) for ${targets.join(' and for ')}.`;
}

interface Sighting<Found> {
  readonly found: Found;
  readonly places: string[];
}

function addSighting<Id, Found>(sightings: Map<Id, Sighting<Found>>, id: Id, found: Found, place: string): void {
  const sighting = sightings.get(id) ?? { found, places: [] };
  sightings.set(id, sighting);

  if (sighting.places.length < MAX_PLACES && !sighting.places.includes(place)) sighting.places.push(place);
}

/** Keys of one kind share a finding. */
function kindOfKey(key: LeakedKey): string {
  return key.kind === 'unknown' ? key.what : `${key.authority.file} ${key.authority.name} ${key.isAdmin}`;
}

function gapFinding(why: string): Finding {
  return {
    ...byRule('history-not-checked'),
    message: `Ichor could not search the whole history for secrets in the clear: ${why}`,
    hint: 'Run `ichor secrets check --git` in a complete clone.',
  };
}

/** Returns why a part of the history was not read. */
async function readHistory(host: Host, root: string, onPart: (part: BlobPart) => void): Promise<string | undefined> {
  const shallow = askGit(host, root, (git) => git('rev-parse', '--is-shallow-repository'));
  if (shallow.kind !== 'known') return shallow.why;

  const canFilter = askGit(host, root, (git) => git(...OBJECTS, ONLY_FILES, '--all', '--max-count=0')).kind === 'known';
  const place = { cwd: root, env: { ...host.env, ...LOCAL_GIT_VARIABLES }, signal: host.signal };

  try {
    const list = [...OBJECTS, ...(canFilter ? [ONLY_FILES] : []), '--all'];
    const missing = await readBlobs(place, { list, partBytes: PART_BYTES, onPart });
    if (missing > 0) return `the clone lacks ${counted(missing, 'object')}`;
    return shallow.value === 'true' ? 'the clone is shallow' : undefined;
  } catch (reason) {
    host.signal.throwIfAborted();
    return messageOf(reason);
  }
}
