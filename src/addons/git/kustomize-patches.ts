/** Applies the patches of a cluster's overlays to HelmReleases and OCIRepositories, so that a chart is installed as Flux will install it. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { documentsOf, folderOf, resolveInRepository, type GitDocument, type GitFiles } from './held-chart.ts';
import { isFluxKustomization, isKustomizeFile, reachOf, type Reach } from './reach.ts';

const KINDS = ['HelmRelease', 'OCIRepository'];
/** The keys of `spec` that decide what is installed. Patches of others, such as `interval`, are ignored. */
const DECISIVE = 'chart|chartRef|values|valuesFrom|postRenderers|releaseName|targetNamespace|storageNamespace|ref|url';

interface Patch {
  /** The file that lists the patch, and what that deploys. */
  readonly owner: string;
  readonly reach: Reach;
  /** The patch's own file, unless it is inline. */
  readonly file: string | undefined;
  readonly target: Fields;
  /** Undefined for a JSON patch. */
  readonly spec: Fields | undefined;
}

/** Merge patches are applied. Any other patch that may change a chart is named in the document's `unknown`. */
export function withPatches(
  documents: readonly GitDocument[],
  files: GitFiles,
  isOfCluster: Reach,
): readonly GitDocument[] {
  const all = documents.flatMap((document) => patchesOf(document, documents, files));
  const own = all.filter(({ owner }) => isOfCluster(owner));
  return documents
    .filter((document) => !all.some(({ file }) => file === document.file))
    .map((document) =>
      patched(
        document,
        own.filter((patch) => mayTarget(patch, document)),
      ),
    );
}

function patchesOf(document: GitDocument, documents: readonly GitDocument[], files: GitFiles): readonly Patch[] {
  const { file: owner, fields } = document;
  const isFlux = isFluxKustomization(document);
  if (!isFlux && !isKustomizeFile(owner)) return [];
  const holder = isFlux ? fieldsOf(fields['spec']) : fields;
  const entries = ['patchesStrategicMerge', 'patches', 'patchesJson6902'].flatMap((key) => listField(holder, key));
  return entries.flatMap((given) => {
    const entry = isRecord(given) ? given : { [String(given).includes('\n') ? 'patch' : 'path']: given };
    const path = textField(entry, 'path');
    const file = path === undefined ? undefined : resolveInRepository(folderOf(owner), path);
    const changes = changesIn(textField(entry, 'patch') ?? files.get(file ?? '') ?? '', entry['target']);
    if (changes.length === 0) return [];
    const reach = reachOf(isFlux ? textField(holder, 'path') : folderOf(owner), documents);
    return changes.map((change) => ({ owner, reach, file, ...change }));
  });
}

function changesIn(text: string, target: unknown): readonly Pick<Patch, 'target' | 'spec'>[] {
  const merges = documentsOf('', text);
  if (merges.length === 0)
    return new RegExp(String.raw`/spec/(${DECISIVE})\b`).test(text)
      ? [{ target: fieldsOf(target), spec: undefined }]
      : [];
  return merges.flatMap(({ fields }) => {
    const spec = fieldsOf(fields['spec']);
    if (!DECISIVE.split('|').some((key) => key in spec)) return [];
    const { name, namespace } = fieldsOf(fields['metadata']);
    return { target: isRecord(target) ? target : { kind: fields['kind'], name, namespace }, spec };
  });
}

function mayTarget({ target, reach }: Patch, { file, fields }: GitDocument): boolean {
  if (!KINDS.includes(String(fields['kind'])) || !reach(file)) return false;
  const own: Fields = { ...fieldsOf(fields['metadata']), kind: fields['kind'] };
  return ['kind', 'name', 'namespace'].every((key) => {
    const [wanted, value] = [textField(target, key), textField(own, key)];
    return wanted === undefined || value === undefined || matches(wanted, value);
  });
}

/** Kustomize takes the parts of a target as regular expressions. */
function matches(pattern: string, value: string): boolean {
  try {
    return new RegExp(`^(?:${pattern})$`).test(value);
  } catch {
    return false;
  }
}

function patched(document: GitDocument, patches: readonly Patch[]): GitDocument {
  if (patches.length === 0) return document;
  const isAround = (outer: Patch, inner: Patch): boolean => outer.owner === inner.owner || outer.reach(inner.owner);
  const depth = (patch: Patch): number => patches.filter((other) => isAround(other, patch)).length;
  const unknown = new Set<string>();
  let spec = fieldsOf(document.fields['spec']);
  for (const patch of patches.toSorted((one, other) => depth(other) - depth(one))) {
    // Overlays that lie side by side belong to different clusters.
    const isCertain = patches.every((other) => isAround(patch, other) || isAround(other, patch));
    const hasSelector = 'labelSelector' in patch.target || 'annotationSelector' in patch.target;
    if (patch.spec === undefined || hasSelector || !isCertain) unknown.add(`the result of a patch in ${patch.owner}`);
    else spec = mergePatch(spec, patch.spec);
  }
  return { ...document, fields: { ...document.fields, spec }, unknown: [...unknown] };
}

/** As Kustomize patches a custom resource: maps merge, lists are replaced, and null removes a key. */
function mergePatch(base: Fields, { $patch: directive, ...patch }: Fields): Fields {
  const merged = new Map(directive === 'replace' ? [] : Object.entries(base));
  for (const [key, value] of Object.entries(patch)) {
    if (value === null || fieldsOf(value)['$patch'] === 'delete') merged.delete(key);
    else merged.set(key, isRecord(value) ? mergePatch(fieldsOf(merged.get(key)), value) : value);
  }
  return Object.fromEntries(merged);
}
