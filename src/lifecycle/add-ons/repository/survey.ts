/** Selects what the cluster is known to build from this repository. The rules of the check judge nothing else. */
import { join } from 'node:path';
import { isFluxSync, specOf, type SyncBuild } from '../../../addons/git/deployment.ts';
import { folderOf, nameOf, resolveInRepository } from '../../../addons/git/held-chart.ts';
import type { GitDocument, GitFiles, UnreadableFile } from '../../../addons/git/held-chart.ts';
import { listedPaths } from '../../../addons/git/listed-paths.ts';
import { argoSource, fluxSource, type OwnSources } from '../../../addons/git/own-sources.ts';
import { otherObjectsOfFile, type FileObjects, type WrittenDocument } from '../../../addons/git/parse.ts';
import { kustomizeOf, readRepositoryCharts, type RepositoryCharts } from '../../../addons/git/repository-charts.ts';
import type { SourcePosition } from '../../../base/errors.ts';
import { fieldsOf, textField } from '../../../base/record.ts';
import { gitOpsRelease } from '../../../spec/bootstrap/roles.ts';
import { gitOpsOf, repositoryToRead } from '../../../spec/gitops.ts';
import { controlPlanes, type Cluster } from '../../../spec/model.ts';
import { configOf } from '../../../render/configured.ts';

export interface Survey {
  readonly cluster: Cluster;
  readonly files: GitFiles;
  readonly inGit: RepositoryCharts;
  /** The cluster's folder, if it is known. */
  readonly root: string | undefined;
  /** Ichor writes the root's Kustomization or Application, so nothing outside Git patches the others. */
  readonly hasPlainRoot: boolean;
  /** Their objects are of all kinds. */
  readonly builds: readonly SyncBuild[];
  readonly kustomizations: readonly GitDocument[];
  /** The Kustomizations and Applications among the objects that sync this repository, and are not suspended. */
  readonly syncs: readonly GitDocument[];
  readonly unreadable: readonly UnreadableFile[];
  /** The documents of a file in the builds, in their order. None for a file that is only data. */
  documentsIn(file: string): readonly WrittenDocument[];
  /** The severity of a fault in a build. It is a notice if the tool may build other files than these. */
  readonly severity: 'warning' | 'notice';
  /** The source adds the folders of other repositories. */
  readonly hasIncludes: boolean;
}

/** Throws `invalid-input` if a build exceeds the reader's limits. */
export function surveyRepository(cluster: Cluster, files: GitFiles): Survey {
  const { repo, path: written } = repositoryToRead(cluster) ?? {};
  const isFlux = gitOpsOf(cluster).argocd === undefined;
  const hasPlainRoot = repo !== undefined && gitOpsRelease(cluster) === undefined;
  const path = written ?? (hasPlainRoot ? '' : instancePath(files));
  const root = path === undefined ? undefined : resolveInRepository('', path);
  const inGit = readRepositoryCharts(files, [], { path, repo });
  const kustomize = kustomizeOf(files);
  const { sources } = inGit;
  const isOwn = (one: GitDocument): boolean =>
    isFlux ? isOwnKustomization(one, sources) : repo !== undefined && isOwnApplication(one, sources);
  const nested = inGit.builds.filter(({ way }) => way.every(isOwn));
  const lacksRoot = root !== undefined && !nested.some(({ folders }) => folders.includes(root));
  const all: readonly SyncBuild[] = lacksRoot
    ? [{ ...kustomize.build(root), way: [], folders: [root] }, ...nested]
    : nested;
  const builds = isFlux ? all : all.map((build) => withoutSubfolders(build, files));
  const sourceTexts = [...inGit.deployed.values()]
    .flatMap((text) => (text.includes('GitRepository') ? text.split(/^---/m) : []))
    .filter(
      (text) => /^kind: GitRepository/m.test(text) && sources.syncsCluster(/\bname: "?([\w.-]+)/.exec(text)?.[1] ?? ''),
    );
  const mayIgnore =
    sourceTexts.some((text) => /\bignore:/.test(text)) || files.paths?.some((one) => one.endsWith('.sourceignore'));
  const isRooted = root !== undefined && (root !== '' || kustomize.kustomizations.has(''));

  return {
    cluster,
    files,
    inGit,
    root,
    hasPlainRoot,
    ...parseBuilds(builds, files),
    syncs: builds.flatMap(({ objects }) => objects.filter(isOwn)),
    severity: isFlux && isRooted && !mayIgnore ? 'warning' : 'notice',
    hasIncludes: sourceTexts.some((text) => /\binclude:/.test(text)),
  };
}

/** The first line of a file that has `word` outside a comment. The path starts at the working directory if there is a checkout. */
export function placeIn({ cluster, files }: Survey, file: string, word = ''): SourcePosition {
  const index = (files.get(file) ?? '').split('\n').findIndex((line) => line.split('#')[0]?.includes(word));
  return { file: join(repositoryToRead(cluster)?.checkout ?? '', file), line: Math.max(index, 0) + 1, column: 1 };
}

export function syncText({ way }: SyncBuild): string {
  const sync = way.at(-1);
  return sync === undefined ? 'the root' : `the ${String(sync.fields['kind'])} ${nameOf(sync).name}`;
}

/** The texts and URLs of what Talos applies before any sync. */
export function talosManifestsOf(cluster: Cluster): readonly string[] {
  return controlPlanes(cluster).flatMap((node) => configOf(cluster, node)?.kubernetes.manifests ?? []);
}

/** The folder that the chart flux-instance syncs, unless several clusters have one. */
function instancePath(files: GitFiles): string | undefined {
  const syncs = readRepositoryCharts(files).charts.map(({ source }) => fieldsOf(source.values['instance'])['sync']);
  const [only, other] = new Set(syncs.flatMap((sync) => textField(fieldsOf(sync), 'path') ?? []));
  return other === undefined && !only?.includes('${') ? only : undefined;
}

/** An OCI artifact or a bucket need not have the repository's layout. */
function isOwnKustomization(document: GitDocument, sources: OwnSources): boolean {
  const spec = specOf(document);
  const { kind, name } = fluxSource(spec);
  return isFluxSync(document) && kind === 'GitRepository' && sources.syncsCluster(name) && spec['suspend'] !== true;
}

function isOwnApplication(document: GitDocument, sources: OwnSources): boolean {
  const source = fieldsOf(specOf(document)['source']);
  const isOwn = 'repoURL' in source && sources.verdictOn(argoSource(source)) === 'own';
  return document.fields['kind'] === 'Application' && isOwn && source['plugin'] === undefined;
}

/** Without a kustomization, Argo CD reads subfolders only on request, and follows no kustomization there. */
function withoutSubfolders(build: SyncBuild, files: GitFiles): SyncBuild {
  const [folder = ''] = build.folders;
  if (kustomizeOf(files).kustomizations.has(folder)) return build;
  const isRead = (file: string): boolean => folderOf(file) === folder;
  return { ...build, files: build.files.filter(isRead), objects: build.objects.filter(({ file }) => isRead(file)) };
}

/** The reader has parsed only the kinds that concern charts. */
function parseBuilds(
  builds: readonly SyncBuild[],
  files: GitFiles,
): Pick<Survey, 'builds' | 'kustomizations' | 'unreadable' | 'documentsIn'> {
  const kustomize = kustomizeOf(files);
  const used = new Set(builds.flatMap((build) => build.files));
  const kustomizations = [...kustomize.kustomizations.values()].filter(({ file }) => used.has(file));
  for (const { path, use } of kustomizations.flatMap(listedPaths)) if (use === 'data') used.delete(path);
  const known = [...kustomize.problems].filter(({ file }) => used.has(file));
  for (const { file } of kustomizations) used.delete(file);
  const parsed = new Map<string, FileObjects>([...used].map((file) => [file, otherObjectsOfFile(files, file)]));

  return {
    builds: builds.map((build) => ({
      ...build,
      objects: [...build.objects, ...build.files.flatMap((file) => parsed.get(file)?.objects ?? [])],
    })),
    kustomizations,
    documentsIn: (file) =>
      [...(parsed.has(file) ? kustomize.parsed(file).documents : []), ...(parsed.get(file)?.documents ?? [])].toSorted(
        (one, other) => one.line - other.line,
      ),
    unreadable: [...known, ...[...parsed.values()].flatMap(({ problems }) => problems)],
  };
}
