/**
 * Searches every version of every file of a clone for secrets that are still in use. Encrypting a file does not take it out of the history.
 * Git is given no value: it only streams each distinct content once.
 */
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { groupBy } from '../../base/node-names.ts';
import { counted } from '../../base/plural.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { KnownSecret } from '../../secrets/known-secrets.ts';
import { listSecrets, readableSecrets } from '../../secrets/readable.ts';
import { SecretSearch } from '../../secrets/secret-search.ts';
import type { Finding } from '../../spec/finding.ts';
import { SECRET_NAMES } from '../../talos/secrets-bundle.ts';
import type { Host } from '../environment/host.ts';
import { readBlobs, type BlobPart } from '../project/git-blobs.ts';
import { askGit, LOCAL_GIT_VARIABLES } from '../project/git-history.ts';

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
export async function searchHistory(host: Host, root: string, secrets: readonly KnownSecret[]): Promise<HistoryResult> {
  if (secrets.length === 0) return { findings: [] };
  const search = new SecretSearch(secrets);
  const places = new Map<KnownSecret, Set<string>>();
  let versions = 0;
  const onPart = ({ name, bytes, isLast }: BlobPart): void => {
    if (isLast) versions += 1;
    for (const secret of search.read(bytes, isLast)) {
      const names = places.get(secret) ?? new Set();
      if (names.size < MAX_PLACES) places.set(secret, names.add(name));
    }
  };
  const gap = await readHistory(host, root, onPart);
  const leaks = [
    ...groupBy(
      secrets.filter((one) => places.has(one)),
      ({ file }) => file,
    ),
  ];
  const findings = leaks.map(([file, found]) =>
    leakFinding(
      { file, isReadable: isReadable(resolve(host.cwd, file)) },
      found,
      found.flatMap((one) => [...(places.get(one) ?? [])]),
    ),
  );
  if (gap !== undefined)
    findings.push({
      ...byRule('history-not-checked'),
      message: `Ichor could not search the whole history for secrets in the clear: ${gap}`,
      hint: 'Run `ichor secrets check --git` in a complete clone.',
    });
  return {
    findings,
    searched: { versions, secrets: secrets.length, sources: [...new Set(secrets.map(({ file }) => file))] },
  };
}

export function searchedHistoryText({ versions, secrets, sources }: SearchedHistory): string {
  return `Searched the history of all branches and tags (${counted(versions, 'file version')}) for ${counted(secrets, 'secret')} of ${shortList(sources)}.`;
}

export function shortList(names: readonly string[]): string {
  return listSecrets(names.map((what) => ({ what })));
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

function isReadable(path: string): boolean {
  return existsSync(path) && readableSecrets(readFileSync(path, 'utf8')).length > 0;
}

function leakFinding(
  { file, isReadable: isOpen }: { readonly file: string; readonly isReadable: boolean },
  found: readonly KnownSecret[],
  places: readonly string[],
): Finding {
  const names = SECRET_NAMES.filter((name) => found.some((one) => one.name === name));
  const commands = (names.length === SECRET_NAMES.length ? ['all'] : names).map((name) => `\`ichor rotate ${name}\``);
  const cure =
    names.length > 0
      ? `${isOpen ? `Once ${file} is encrypted, run` : 'Run'} ${commands.join(', ')}`
      : 'Replace each with a new value';
  const keys = names.length > 0 ? names : [...new Set(found.map(({ key }) => key))];
  return {
    ...byRule('secret-in-history'),
    message: `Git's history has these secrets of ${file} in the clear: ${keys.join(', ')} (committed as ${shortList(places)})`,
    hint: `Anybody with a clone can read them. ${cure}.`,
  };
}
