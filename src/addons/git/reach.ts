/** Which files of a repository a folder deploys. A repository may serve several clusters. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { folderOf, isBelow, resolveInRepository, type GitDocument } from './held-chart.ts';

export type Reach = (file: string) => boolean;

/** Follows Applications, Flux Kustomizations and kustomization.yaml files. A folder with such a file deploys only what that lists. */
export function reachOf(path: string | undefined, documents: readonly GitDocument[]): Reach {
  const paths = new Set([resolveInRepository('', path ?? '') ?? '']);
  const entered: string[] = [];
  // The loop also visits the paths that it adds, so references are followed transitively.
  for (const folder of paths) {
    const below = documents.filter(({ file }) => isBelow(folder, file));
    const list = below.find(({ file }) => isKustomizeFile(file) && folderOf(file) === folder);
    entered.push(...(list === undefined ? [folder] : [list.file, ...inputFiles(list)]));
    for (const { file, fields } of list === undefined ? below : [list])
      for (const next of referencedPaths(file, fields)) paths.add(next);
  }
  return (file) => entered.some((folder) => isBelow(folder, file));
}

/** The reached items. If none is reached, the way to them is one that Ichor cannot follow, so all count. */
export function preferReached<Item extends { readonly file: string }>(
  items: readonly Item[],
  reach: Reach,
): readonly Item[] {
  const reached = items.filter(({ file }) => reach(file));
  return reached.length === 0 ? items : reached;
}

export function isKustomizeFile(file: string): boolean {
  return /(^|\/)kustomization\.ya?ml$/.test(file);
}

export function isFluxKustomization({ fields }: GitDocument): boolean {
  return (textField(fields, 'apiVersion') ?? '').startsWith('kustomize.toolkit.fluxcd.io/');
}

/** The files whose content a kustomization.yaml puts into ConfigMaps or patches. */
function inputFiles({ file, fields }: GitDocument): readonly string[] {
  const entries = [
    ...listField(fields, 'configMapGenerator').flatMap((generator) => listField(fieldsOf(generator), 'files')),
    ...listField(fields, 'patches').flatMap((patch) => fieldsOf(patch)['path'] ?? []),
    ...listField(fields, 'patchesStrategicMerge'),
  ];
  return entries.flatMap((entry) => resolveInRepository(folderOf(file), String(entry).replace(/^.*=/, '')) ?? []);
}

function referencedPaths(file: string, fields: Fields): readonly string[] {
  const spec = fieldsOf(fields['spec']);
  const api = textField(fields, 'apiVersion') ?? '';
  const sources = [spec['source'], ...listField(spec, 'sources')].filter(isRecord);
  const rootRelativePaths = [
    ...(api.startsWith('kustomize.toolkit.fluxcd.io/') ? [textField(spec, 'path')] : []),
    ...(api.startsWith('argoproj.io/') ? sources.map((source) => textField(source, 'path')) : []),
  ];
  const beside = isKustomizeFile(file)
    ? ['resources', 'components', 'bases'].flatMap((key) => listField(fields, key).map(String))
    : [];
  return [
    ...rootRelativePaths.flatMap((path) => (path === undefined ? [] : (resolveInRepository('', path) ?? []))),
    ...beside.flatMap((path) => (path.includes('://') ? [] : (resolveInRepository(folderOf(file), path) ?? []))),
  ];
}
