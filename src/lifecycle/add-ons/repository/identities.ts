/**
 * Finds the resources that Kustomize refuses for their identity. Each needs a `kind`, a name unless it is a list, and an id of its own
 * (kubernetes-sigs/kustomize, GetValidatedMetadata in kyaml/yaml/rnode.go, and Append in api/resmap/reswrangler.go).
 */
import { folderOf, isBelow, type GitDocument } from '../../../addons/git/held-chart.ts';
import { listedPaths } from '../../../addons/git/listed-paths.ts';
import { kustomizeOf } from '../../../addons/git/repository-charts.ts';
import { fieldsOf, isRecord, listField } from '../../../base/record.ts';
import type { Finding } from '../../../spec/finding.ts';
import { gitOpsOf } from '../../../spec/gitops.ts';
import { placeIn, type Survey } from './survey.ts';

interface Resource {
  readonly file: string;
  readonly line: number;
  readonly value: unknown;
}

export function identityFindings(survey: Survey): readonly Finding[] {
  const lists = [...survey.kustomizations.map((one) => listedFiles(one, survey)), ...scannedFiles(survey)];
  return lists.flatMap((files) => {
    const resources = files.flatMap((file) =>
      survey
        .documentsIn(file)
        .flatMap(({ value, line }) => itemsOf(value).map((item) => ({ file, line, value: item }))),
    );
    const seen = new Map<string, Resource>();

    return resources.flatMap((resource): readonly Finding[] => {
      const lack = lackOf(resource.value);
      const id = idOf(resource.value);
      const first = seen.get(id);
      seen.set(id, first ?? resource);
      const problem = lack ?? (first && repetition(resource, first));
      if (problem === undefined) return [];

      const where = { ...placeIn(survey, resource.file), line: resource.line };
      const message = `Kustomize refuses this file: ${problem.why}`;
      return [{ rule: 'git-object-identity', severity: survey.severity, message, hint: problem.hint, where }];
    });
  });
}

/** The files among its resources, and those of the folders that pass their objects on unchanged. */
function listedFiles(kustomization: GitDocument, survey: Survey, open = new Set<string>()): readonly string[] {
  // The resources of an unreadable kustomization are only guessed. A cycle has a rule of its own.
  if (kustomization.unreadable !== undefined || open.has(kustomization.file)) return [];

  open.add(kustomization.file);
  const { kustomizations } = kustomizeOf(survey.files);

  return listedPaths(kustomization).flatMap(({ path, use }) => {
    if (use !== 'resource') return [];
    const inner = kustomizations.get(path);
    if (inner === undefined) return path;
    return onlyLists(inner) ? listedFiles(inner, survey, open) : [];
  });
}

function onlyLists({ fields }: GitDocument): boolean {
  return Object.keys(fields).every((key) => ['apiVersion', 'kind', 'resources'].includes(key));
}

/**
 * For each folder without a kustomization, the files that Flux lists by itself. Its source leaves out hidden files such as `.sops.yaml`.
 * Argo CD reads such a folder without Kustomize.
 */
function scannedFiles({ cluster, builds, files }: Survey): readonly (readonly string[])[] {
  if (gitOpsOf(cluster).argocd !== undefined) return [];

  const { kustomizations } = kustomizeOf(files);
  return builds.map(({ folders: [folder = ''], files: built }) => {
    const isScanned = (path: string): boolean =>
      !kustomizations.has(path) && (path === folder || isScanned(folderOf(path)));
    return built.filter((file) => isBelow(folder, file) && !/(?:^|\/)\./.test(file) && isScanned(folderOf(file)));
  });
}

/** Kustomize unpacks a list, and drops an empty map or sequence. */
function itemsOf(value: unknown): readonly unknown[] {
  if (typeof value === 'object' && value !== null && Object.keys(value).length === 0) return [];
  const fields = fieldsOf(value);
  return textOf(fields['kind']).endsWith('List') && 'items' in fields
    ? listField(fields, 'items').flatMap(itemsOf)
    : [value];
}

interface Problem {
  readonly why: string;
  readonly hint: string;
}

const NOT_A_MANIFEST =
  'If this is not a manifest, take it out of `resources`, or out of a directory that has no kustomization.';

function lackOf(value: unknown): Problem | undefined {
  if (!isRecord(value)) return { why: 'this document is not an object', hint: NOT_A_MANIFEST };

  const kind = textOf(value['kind']);
  if (kind === '') return { why: 'this document has no `kind`', hint: `Add it, in lower case. ${NOT_A_MANIFEST}` };

  const metadata = fieldsOf(value['metadata']);
  if (kind.endsWith('List') || textOf(metadata['name']) !== '') return undefined;

  const hint =
    'generateName' in metadata
      ? 'Add it: `generateName` is not enough.'
      : 'Add it, or correct its spelling or indentation.';

  return { why: `this ${kind} has no \`metadata.name\``, hint };
}

function repetition(resource: Resource, first: Resource): Problem {
  const { kind, metadata } = fieldsOf(resource.value);
  const what = `the ${textOf(kind)} ${textOf(fieldsOf(metadata)['name'])}`;

  return first.file === resource.file && first.line === resource.line
    ? { why: `${what} is included twice`, hint: 'List it once.' }
    : {
        why: `${what} is defined in ${first.file}:${first.line} too`,
        hint: 'Rename or remove one of them. A change belongs under `patches`.',
      };
}

/** Kustomize takes a missing namespace for `default`. */
function idOf(value: unknown): string {
  const { apiVersion, kind, metadata } = fieldsOf(value);
  const { name, namespace } = fieldsOf(metadata);
  return JSON.stringify([apiVersion, kind, textOf(name), textOf(namespace) || 'default']);
}

function textOf(value: unknown): string {
  return ['string', 'number', 'boolean'].includes(typeof value) ? String(value) : '';
}
