/** Collects the cluster file and every file that it refers to for a backup, and extracts them from a backup. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { MAX_PROJECT_BYTES, type Archive, type Project } from '../../backup/archive.ts';
import { IchorError } from '../../base/errors.ts';
import { isRecord } from '../../base/record.ts';
import { readTextFileIfThere } from '../../base/text-file.ts';
import { createPrivateFile } from '../../secrets/private-file.ts';
import { loadCluster } from '../../spec/load.ts';
import type { Cluster, SecretReference } from '../../spec/model.ts';
import { resolveRelativeToFile, parseSecretReference } from '../../spec/secret-reference.ts';
import { volumePasswordOf } from '../../spec/volume-backup.ts';
import { pathFinding } from '../project/confinement.ts';
import type { Host } from '../environment/host.ts';

/** Collects the files to back up. Without `withSecrets`, omits the bundle and files referenced by `{file: …}`, which may be plaintext secrets. */
export async function collectProject(host: Host, used: Cluster, withSecrets: boolean): Promise<Project> {
  const folder = dirname(resolve(host.cwd, used.file));
  const file = basename(used.file);
  const { cluster, named } = await reloadClusterFile(folder, file);
  if (cluster === undefined) return { files: [], notIncluded: [`${used.file}, which no longer loads`] };

  const { references, secrets, wanted: all } = listProjectFiles({ cluster, named }, folder, withSecrets);
  const { confinement } = host;
  const wanted = all.filter(
    (path) => confinement === undefined || !pathFinding(confinement, resolveRelativeToFile(used.file, path)),
  );
  const existingPaths = [...new Set(wanted)].filter(
    (path) => statSync(resolve(folder, path), NO_THROW)?.isFile() === true,
  );
  refuseOversizedProject(existingPaths.map((path) => statSync(resolve(folder, path)).size));
  const inArchive = archivePaths(folder, existingPaths);
  const files = new Map(existingPaths.map((path) => [inArchive(path), path]));
  const notIncluded = [
    ...[...references, ...placeholdersIn(resolve(folder, cluster.secrets))].flatMap(describeOmittedSecret),
    ...fieldsNamed(cluster.gitops, 'checkout').map((path) => `the Git checkout ${path}`),
    ...(withSecrets ? [] : secrets.map((path) => `${path} (a secret, and this copy is not encrypted)`)),
    ...wanted.filter((path) => !existingPaths.includes(path)).map((path) => `${path} (no such file)`),
    ...(cluster.gates ?? []).flatMap((gate) =>
      ('http' in gate || 'object' in gate) && Object.keys(gate).length === 2
        ? []
        : `the programs of the gate ${gate.name}`,
    ),
  ];

  return {
    clusterFile: inArchive(file),
    bundle: withSecrets && existingPaths.includes(cluster.secrets) ? inArchive(cluster.secrets) : undefined,
    files: [...files].map(([path, as]) => ({
      path,
      content: readFileSync(resolve(folder, as)),
      namedAs: isAbsolute(as) ? as : undefined,
    })),
    notIncluded: [...new Set(notIncluded)],
  };
}

/** The absolute paths of all files that define the cluster, including its secret files. */
export async function referredFiles(host: Host, used: Cluster): Promise<readonly string[]> {
  const folder = dirname(resolve(host.cwd, used.file));
  const { cluster, named } = await reloadClusterFile(folder, basename(used.file));
  return cluster === undefined
    ? []
    : listProjectFiles({ cluster, named }, folder, true).wanted.map((path) => resolve(folder, path));
}

function listProjectFiles(
  { cluster, named }: { cluster: Cluster; named: string[] },
  folder: string,
  withSecrets: boolean,
) {
  const references = referencesIn(
    { ...cluster, nodes: cluster.nodes.map((node) => ({ ...node, patches: [] })) },
    cluster.file,
  );
  const secrets = [cluster.secrets, ...references.flatMap((one) => (one.kind === 'file' ? [one.path] : []))];
  const wanted = [
    ...named.filter((path) => existsSync(resolve(folder, path))),
    ...references.flatMap((one) => (one.kind === 'sops' ? [one.path] : [])),
    ...(withSecrets ? secrets : []),
    ...otherFiles(cluster, folder),
  ];

  return { references, secrets, wanted };
}

const NO_THROW = { throwIfNoEntry: false };

/** Reloads the cluster file from its own folder, so that paths stay as the user wrote them. */
async function reloadClusterFile(
  folder: string,
  file: string,
): Promise<{ cluster: Cluster | undefined; named: string[] }> {
  const named: string[] = [];
  const readFile = (name: string): string | undefined => {
    named.push(name);
    return readTextFileIfThere(resolve(folder, name), name);
  };
  return { cluster: (await loadCluster({ path: file, readFile })).cluster, named };
}

/** Referenced files that the loader skips or reads only in part. */
function otherFiles(cluster: Cluster, folder: string): readonly string[] {
  const below = (path: string): readonly string[] =>
    readdirSync(resolve(folder, path), { recursive: true, encoding: 'utf8' })
      .map((name) => join(path, name))
      .filter(
        (name) => !name.split(sep).includes('.git') && statSync(resolve(folder, name), NO_THROW)?.isFile() === true,
      );
  const charts = Object.keys(cluster.addonFiles ?? {}).flatMap((path) => {
    const found = statSync(resolve(folder, path), NO_THROW);
    return found?.isDirectory() === true ? below(path) : path;
  });
  const rules = ['', '..', '../..', '../../..'].map((up) => join(up, '.sops.yaml'));

  return [
    ...charts,
    ...fieldsNamed([cluster.network, cluster.gitops, cluster.features, cluster.bootstrap], 'manifests').flatMap(
      (path) => expandVersionPlaceholder(folder, path),
    ),
    ...(cluster.keep === undefined ? [] : [cluster.keep.file]),
    ...[volumePasswordOf(cluster)?.path ?? []].flat(),
    ...(cluster.backup?.s3.ca === undefined ? [] : [cluster.backup.s3.ca]),
    ...rules.filter((path) => existsSync(resolve(folder, path))).slice(0, 1),
    ...fieldsNamed(
      cluster.nodes.map(({ proxmox, power }) => [proxmox, power]),
      'ca',
    ),
  ];
}

/** Finds the files that match a manifest path with a `VERSION` placeholder. The version is unknown until install time. */
function expandVersionPlaceholder(folder: string, path: string): readonly string[] {
  if (!path.includes('VERSION') || path.includes('://')) return [];

  const [start = '', ...rest] = join(path).split('VERSION');
  const above = dirname(`${start}x`);
  if (!existsSync(resolve(folder, above))) return [path];

  return readdirSync(resolve(folder, above), { recursive: rest.join('').includes(sep), encoding: 'utf8' })
    .map((name) => join(above, name))
    .filter(
      (name) =>
        name.startsWith(start) &&
        name.endsWith(rest.at(-1) ?? '') &&
        statSync(resolve(folder, name), NO_THROW)?.isFile() === true,
    );
}

/** Finds the `${NAME}` placeholders in a bundle file. talhelper bundles use them to read secrets from environment variables. */
function placeholdersIn(bundle: string): readonly SecretReference[] {
  const names = [...(readTextFileIfThere(bundle) ?? '').matchAll(/\$\{(\w+)\}/g)];
  return names.map(([, name = '']) => ({ kind: 'env', name }));
}

/** Finds secret references, raw or parsed, anywhere in the model. */
function referencesIn(value: unknown, file: string): readonly SecretReference[] {
  if (Array.isArray(value)) return value.flatMap((item) => referencesIn(item, file));
  if (!isRecord(value)) return [];

  const { kind, name, path, key, command } = value;
  const written = { env: name, file: path, sops: `${String(path)}#${String(key)}`, exec: command };
  const parsed = Object.entries(written).find(([own]) => own === kind);

  // Parsed paths already include the cluster file's folder. Parsing them again changes nothing, since the file was loaded from its own folder.
  const found = parseSecretReference(parsed === undefined ? value : Object.fromEntries([parsed]), file);
  return found === undefined ? referencesIn(Object.values(value), file) : [found];
}

function fieldsNamed(value: unknown, name: string): readonly string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, item]: [string, unknown]) =>
    key === name ? [item].flat().filter((text) => typeof text === 'string') : fieldsNamed(item, name),
  );
}

/** Describes a secret that the backup cannot include. Omits a command's arguments, which may be secret. */
function describeOmittedSecret(reference: SecretReference): readonly string[] {
  if (reference.kind === 'env') return [`the environment variable ${reference.name}`];
  return reference.kind === 'exec' ? [`the output of ${reference.command[0]}`] : [];
}

/** Maps files to archive paths. Relative paths keep their layout below their common ancestor; absolute paths go below `absolute/`. */
function archivePaths(folder: string, paths: readonly string[]): (path: string) => string {
  const parentDepths = paths.map((path) => (isAbsolute(path) ? 0 : join(path).split(sep).lastIndexOf('..') + 1));
  const root = resolve(folder, '../'.repeat(Math.max(0, ...parentDepths)));
  return (path) =>
    (isAbsolute(path) ? join('absolute', resolve(path).replace(':', '')) : relative(root, resolve(folder, path)))
      .split(sep)
      .join('/');
}

function refuseOversizedProject(sizes: readonly number[]): void {
  if (sizes.reduce((sum, size) => sum + size, 0) < MAX_PROJECT_BYTES / 2) return;
  throw new IchorError('invalid-input', 'the files that the cluster file refers to exceed 128 MiB in total', {
    hint: 'A local chart is included with its whole directory. Move unrelated files out of that directory.',
  });
}

/** Extracts the files into `folder` with owner-only permissions, and skips existing files. Returns the paths written. */
export async function unpackProject({ files }: Archive, folder: string): Promise<readonly string[]> {
  const written: string[] = [];
  for (const { path, content } of files) {
    await mkdir(dirname(join(folder, path)), { recursive: true, mode: 0o700 });
    if (await createPrivateFile(join(folder, path), content)) written.push(path);
  }
  return written;
}
