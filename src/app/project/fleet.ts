/** Finds the cluster files of a fleet, given file and folder arguments. */
import { readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { fieldsOf, textField, type Fields } from '../../base/record.ts';
import { isFolder, readTextFile } from '../../base/text-file.ts';
import { plainYaml, readYamlDocument } from '../../base/yaml-text.ts';
import { loadFile } from './cluster-file.ts';
import type { Host } from '../environment/host.ts';
import { wayInFrom } from './other-files.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';

export interface FleetMember {
  readonly file: string;
  /** The cluster's name, or the file's path if the name cannot be read. */
  readonly name: string;
  /** The other clusters of the fleet that have the same secrets bundle. */
  readonly sharesBundleWith: readonly string[];
}

/** Returns clusters in the order of `paths`, sorted by path within a folder. Names must be unique, since they key locks, journals and consents. */
export async function findFleet(host: Host, paths: readonly string[]): Promise<readonly FleetMember[]> {
  const named = paths.flatMap((path) =>
    isFolder(resolve(host.cwd, path)) ? requireClusterFilesIn(host.cwd, path) : path,
  );
  const files = [...new Map(named.map((file) => [resolve(host.cwd, file), file])).values()];
  const members = await Promise.all(files.map((file) => memberOf(host, file)));

  for (const member of members) {
    const first = members.find(({ name }) => name === member.name);
    if (first !== member)
      throw new IchorError('invalid-input', `${first?.file} and ${member.file} both describe ${member.name}`, {
        hint: 'Give each cluster a unique name, or pass only one of the files.',
      });
  }

  return members.map(({ file, name, bundle }) => {
    const others = members.filter((other) => other.file !== file && bundle !== undefined && other.bundle === bundle);
    return { file, name, sharesBundleWith: others.map((other) => other.name) };
  });
}

async function memberOf(host: Host, file: string): Promise<{ file: string; name: string; bundle: string | undefined }> {
  const loaded = await loadFile(host, file).catch(() => undefined);
  const cluster = loaded?.cluster ?? loaded?.understood;

  return {
    file,
    name: cluster?.name ?? file,
    bundle: cluster && (await bundleIdentity(resolve(host.cwd, cluster.secrets))),
  };
}

/**
 * Equal for a bundle and its copies, and needs no key: SOPS keeps an encrypted value as it is when the file's recipients change. A bundle that
 * is yet to be created, or that takes its values from the environment, is known only by its path.
 */
async function bundleIdentity(path: string): Promise<string> {
  const text = (await readOptionalFile(path).catch(() => undefined)) ?? '';
  const ca = textField(fieldsOf(fieldsOf(keysOf(text)['certs'])['os']), 'crt') ?? text;
  return ca === '' || ca.includes('$') ? path : ca;
}

/** Recognises cluster files without parsing them, so that a file with a syntax error is reported instead of skipped. */
const CLUSTER_FILE_PATTERN = /^\s*\{?\s*["']?ichor["']?\s*:\s*\d|^["']?extends["']?\s*:/m;

/** Lists a folder's cluster files. Skips base files that others extend, unless they have their own name and endpoint. */
export function clusterFilesIn(cwd: string, folder: string): readonly string[] {
  return clusterFilesAmong(cwd, yamlFilesIn(cwd, folder), readTextFile);
}

export function clusterFilesAmong(
  cwd: string,
  files: readonly string[],
  read: (path: string, named: string) => string,
): readonly string[] {
  const found = files.flatMap((file) => {
    const text = read(resolve(cwd, file), file);
    return CLUSTER_FILE_PATTERN.test(text) ? { file, keys: keysOf(text) } : [];
  });
  const extended = new Set(
    found.flatMap(({ file, keys }) =>
      [keys['extends'] ?? []].flat().map((base) => resolve(cwd, dirname(file), String(base))),
    ),
  );

  return found
    .filter(({ file, keys }) => !extended.has(resolve(cwd, file)) || ('name' in keys && 'endpoint' in keys))
    .map(({ file }) => file);
}

function requireClusterFilesIn(cwd: string, folder: string): readonly string[] {
  const files = clusterFilesIn(cwd, folder);
  if (files.length > 0) return files;
  throw new IchorError('not-found', `${folder} has no cluster file`, {
    hint: wayInFrom(cwd, folder) ?? 'A cluster file begins with `ichor: 1`.',
  });
}

export function yamlFilesIn(cwd: string, folder: string): readonly string[] {
  return readdirSync(resolve(cwd, folder), { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.') && name !== 'node_modules')
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      return entry.isDirectory() ? yamlFilesIn(cwd, path) : /\.ya?ml$/.test(path) ? path : [];
    })
    .toSorted();
}

function keysOf(text: string): Fields {
  try {
    return fieldsOf(plainYaml(readYamlDocument(text)));
  } catch {
    return {};
  }
}
