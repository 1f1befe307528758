/** Writes new versions into the cluster file and its bases, after checking the result as `ichor check` does. */
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { readTextFile, readTextFileIfThere } from '../../base/text-file.ts';
import { replaceFile } from '../../base/written-file.ts';
import { editValues, type ValueChange } from '../../spec/edit-values.ts';
import { hasErrors } from '../../spec/load.ts';
import type { Cluster } from '../../spec/model.ts';
import { withRenovateComments } from '../../spec/renovate.ts';
import { loadFile } from '../project/cluster-file.ts';
import type { Host } from '../environment/host.ts';
import { verifyCluster } from '../project/verify.ts';
import { componentsOf, type Component } from './components.ts';
import { renovateCommentsFor } from './renovate.ts';
import { isExact } from './updates.ts';
import { findSharingClusters, realPathOf, type SharingCluster } from '../project/repository.ts';
import type { Path } from '../../spec/tree.ts';

export interface NewVersion {
  readonly component: Component;
  readonly version: string;
}

export interface WrittenVersion {
  readonly name: string;
  readonly version: string;
  readonly file: string;
  /** The files of other clusters that read `file`. */
  readonly sharedWith: readonly string[];
}

export function whyNotWritten({ unwritable, file, running }: Component): string | undefined {
  if (unwritable !== undefined) return unwritable;
  if (file !== undefined) return isExact(file) ? undefined : 'the cluster file does not pin an exact version';
  return running.length === 0 ? 'the cluster file sets no version, and the running version is unknown' : undefined;
}

/** Writes nothing if the result would have an error, or would give one to another cluster that shares an edited file. */
export async function writeVersions(
  host: Host,
  cluster: Cluster,
  versions: readonly NewVersion[],
): Promise<readonly WrittenVersion[]> {
  if (versions.length === 0) return [];

  const changes = versions.map(({ component: { name, path }, version }) => ({
    name,
    ...changeAt(cluster, path, [], version),
  }));
  const files = [...new Set(changes.map(({ where }) => where.file))];
  const texts = new Map(
    files.map((file) => {
      const path = realPathOf(resolve(host.cwd, file));
      return [
        path,
        editValues(
          readTextFile(path, file),
          changes.filter(({ where }) => where.file === file),
        ),
      ];
    }),
  );
  const edited = await verify(host, cluster, texts, versions);
  const others = await findSharingClusters(host, cluster.file, files);
  for (const other of others) await verifyOther(host, other, texts);
  for (const [path, text] of texts)
    await replaceFile(path, withRenovateComments(text, newComments(host, edited, versions, path)));

  return changes.map(({ name, value, where }) => ({
    name,
    version: value,
    file: where.file,
    sharedWith: others.filter(({ shared }) => shared.includes(where.file)).map(({ file }) => file),
  }));
}

/** Renovate's comments for the versions that are new in a file, by line. A version that was there may lack its comment on purpose. */
function newComments(
  { cwd }: Host,
  edited: Cluster,
  versions: readonly NewVersion[],
  file: string,
): ReadonlyMap<number, string> {
  const added = versions.flatMap(({ component }) => (component.file === undefined ? component.path.join('.') : []));
  const comments = new Map<number, string>();

  for (const { path, comment } of renovateCommentsFor(edited)) {
    const where = added.includes(path.join('.')) ? edited.originOf(path)?.where : undefined;
    if (where !== undefined && realPathOf(resolve(cwd, where.file)) === file) comments.set(where.line, comment);
  }

  return comments;
}

export function changeAt(cluster: Cluster, path: Path, keys: readonly string[], value: string): ValueChange {
  const where = cluster.originOf(path)?.where;
  if (where !== undefined) return { where, keys, value };
  if (path.length === 0)
    throw new IchorError('internal', `no position to write ${keys.join('.')} was found in ${cluster.file}`);
  return changeAt(cluster, path.slice(0, -1), [...path.slice(-1).map(String), ...keys], value);
}

/** Checks a cluster file as if the files in `texts` were already written. */
async function check(host: Host, file: string, texts: ReadonlyMap<string, string>) {
  const { cluster, findings } = await loadFile(
    host,
    file,
    (path, named) => texts.get(realPathOf(path)) ?? readTextFileIfThere(path, named),
  );
  const found = cluster === undefined || hasErrors(findings) ? findings : await verifyCluster(host, cluster);

  return { cluster, errors: found.filter(({ severity }) => severity === 'error') };
}

/** An error that the other cluster already has does not hold back this one. */
async function verifyOther(
  host: Host,
  { file, shared }: SharingCluster,
  texts: ReadonlyMap<string, string>,
): Promise<void> {
  const after = await check(host, file, texts);
  if (after.errors.length === 0) return;

  const before = await check(host, file, new Map());
  const error = after.errors.find(
    ({ rule, node }) => !before.errors.some((old) => old.rule === rule && old.node === node),
  );
  if (error === undefined) return;

  throw new IchorError(
    'refused',
    `${file} also uses ${shared.join(', ')}, and would have an error with the new versions: ${error.message}`,
    {
      where: error.where,
      hint: `Nothing was written. Update ${file} first, give it a version of its own, or add --patch to write only patch releases.`,
    },
  );
}

/** Returns the cluster as the new texts describe it. */
async function verify(
  host: Host,
  before: Cluster,
  texts: ReadonlyMap<string, string>,
  versions: readonly NewVersion[],
): Promise<Cluster> {
  const { cluster, errors } = await check(host, before.file, texts);
  const [error] = errors;
  if (cluster === undefined || error !== undefined)
    throw new IchorError('refused', `with the new versions, ${before.file} would have an error: ${error?.message}`, {
      where: error?.where,
      hint: 'Nothing was written. Fix that error first, add --patch to write only patch releases, or specify which components to update.',
    });

  // Check that no other version changed: through a YAML alias, two components can share one value.
  const expected = new Map(componentsOf(before).map(({ path, file }) => [path.join('.'), file]));
  for (const { component, version } of versions) expected.set(component.path.join('.'), version);
  const misversionedComponent = componentsOf(cluster).find(({ path, file }) => expected.get(path.join('.')) !== file);
  if (misversionedComponent !== undefined)
    throw new IchorError(
      'refused',
      `the edit would give \`${misversionedComponent.path.join('.')}\` an unintended version`,
      {
        hint: 'Nothing was written. Write the versions by hand.',
      },
    );

  return cluster;
}
