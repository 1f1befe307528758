/** The local paths that a kustomization names, and whether the repository has them. */
import { fieldsOf, listField, textField } from '../../base/record.ts';
import { folderOf, resolveInRepository, type GitDocument, type GitFiles } from './held-chart.ts';

export interface ListedPath {
  readonly written: string;
  readonly path: string;
  /** `data`: the content of a generated ConfigMap or Secret, which need not be YAML. */
  readonly use: 'resource' | 'patch' | 'data';
}

/** Kustomize also fetches `github.com/owner/repository` and `git@host:path`. */
export function isRemote(written: string): boolean {
  return /[:?@]|^(?:[\w-]+\.)+[a-z]{2,}\//.test(written);
}

export function listedPaths({ file, fields }: GitDocument): readonly ListedPath[] {
  const listed = (...keys: readonly string[]): readonly unknown[] => keys.flatMap((key) => listField(fields, key));
  const local = (use: ListedPath['use'], entries: readonly unknown[]): readonly ListedPath[] =>
    entries.flatMap((written) => {
      if (typeof written !== 'string' || written.includes('${') || (use !== 'data' && isRemote(written))) return [];
      const path = written.includes('://') ? undefined : resolveInRepository(folderOf(file), written);
      return path === undefined ? [] : { written, path, use };
    });
  const patches = listed('patches', 'patchesJson6902', 'replacements').map((one) => textField(fieldsOf(one), 'path'));
  const data = listed('configMapGenerator', 'secretGenerator')
    .map(fieldsOf)
    .flatMap((generator) => [...listField(generator, 'files'), ...listField(generator, 'envs')])
    .map((entry) => String(entry).replace(/^[^=]*=/, ''));

  return [
    ...local('resource', listed('resources', 'bases', 'components')),
    ...local('patch', [...patches, ...listed('patchesStrategicMerge', 'configurations')]),
    ...local('data', data),
  ];
}

/** Returns a test that is true only if a path is certainly absent. What lies behind a link or in a submodule is unknown. */
export function absenceIn(files: GitFiles): (path: string) => boolean {
  const entries = new Set(files.paths ?? [...files.keys(), ...(files.unreadable?.keys() ?? [])]);
  const known = new Set(['', ...[...entries].flatMap(withAncestors)]);
  return (path) => !known.has(path) && !withAncestors(path).some((above) => entries.has(above));
}

function withAncestors(path: string): readonly string[] {
  return path === '' ? [] : [path, ...withAncestors(folderOf(path))];
}
