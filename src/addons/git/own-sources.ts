/**
 * Decides whether a path that a Kustomization or an Application names is in this repository. Its source decides, since other repositories have
 * folders such as `kubernetes` or `deploy` too.
 */
import { groupBy } from '../../base/node-names.ts';
import { fieldsOf, textField, type Fields } from '../../base/record.ts';
import { isOfGroup, nameOf, type GitDocument, type GitFiles } from './held-chart.ts';
import { otherObjectsOfFile } from './parse.ts';

/** Where the objects of a path come from. */
export interface Source {
  /** `GitRepository`, `OCIRepository` or `Bucket` for Flux, and `Application` for Argo CD. */
  readonly kind: string;
  /** The name of Flux' source, or the URL of Argo CD's. Empty if it is not written. */
  readonly name: string;
}

/** A path whose folder this repository has, and its source. */
export interface SourceUse extends Source {
  readonly folder: string;
}

/** What the cluster file says of the repository. */
export interface ClusterPlace {
  /** The cluster's folder. */
  readonly path?: string;
  readonly repo?: string;
}

/** Flux' bootstrap, its operator and Ichor all give this name to the cluster's source. */
const USUAL_NAME = 'flux-system';

export function fluxSource(spec: Fields): Source {
  const reference = fieldsOf(spec['sourceRef']);

  return { kind: textField(reference, 'kind') ?? 'GitRepository', name: textField(reference, 'name') ?? '' };
}

export function argoSource(source: Fields): Source {
  return { kind: 'Application', name: textField(source, 'repoURL') ?? '' };
}

export class OwnSources {
  /** The URLs of each GitRepository in Git, by its name. */
  readonly #urls: ReadonlyMap<string, readonly string[]>;
  /** The names of the sources from which the cluster itself is synced. */
  readonly #names = new Set(['', USUAL_NAME]);
  readonly #repositories = new Set<string>();
  readonly #uses: readonly SourceUse[];

  /** `root` is the cluster's folder, or empty. `repo` is the repository's URL, if the cluster file has it. */
  constructor(
    files: GitFiles,
    documents: readonly GitDocument[],
    uses: readonly SourceUse[],
    { root, repo }: { readonly root: string; readonly repo: string | undefined },
  ) {
    this.#urls = declaredUrls(files);
    this.#uses = uses.filter(({ folder }) => folder !== '');

    const stated = repo === undefined ? documents.flatMap(instanceUrl) : [repo];
    this.#addUrls([...stated, ...(this.#urls.get(USUAL_NAME) ?? [])]);

    // A repository may have moved since the cluster file was written, so the source of the cluster's folder counts whatever its URL.
    const isAnyKnown = (): boolean => this.#uses.some((use) => this.verdictOn(use) === 'own');
    const ofRoot = this.#uses.filter(({ folder }) => folder === root);
    const isTrusted = !isAnyKnown() || this.#repositories.size === 0;
    for (const use of ofRoot) if (isTrusted || this.verdictOn(use) !== 'other') this.#add(use);

    if (this.#repositories.size === 0 && !isAnyKnown())
      this.#addUrls(mostUsed(this.#uses).flatMap((use) => this.#urlsOf(use)));
  }

  /** `unknown` is a source whose URL is not in Git or has a variable, or an artifact, which may be built from this repository. */
  verdictOn(source: Source): 'own' | 'other' | 'unknown' {
    if (this.#names.has(source.name)) return 'own';

    const keys = this.#urlsOf(source).map(repositoryKey);
    if (keys.some((key) => key !== undefined && this.#repositories.has(key))) return 'own';

    return keys.length === 0 || keys.includes(undefined) ? 'unknown' : 'other';
  }

  /** Whether to read `folder` of this repository for the source. Every repository has a root, so an unknown source must show another path too. */
  follows(source: Source, folder: string): boolean {
    const verdict = this.verdictOn(source);
    if (verdict !== 'unknown') return verdict === 'own';

    return folder !== '' || this.#uses.some(({ name }) => name === source.name);
  }

  /** True for a Flux source that is known to have this very checkout. A second source of the repository may follow another branch. */
  syncsCluster(name: string): boolean {
    return name !== '' && this.#names.has(name);
  }

  #add(source: Source): void {
    this.#names.add(source.name);
    this.#addUrls(this.#urlsOf(source));
  }

  #addUrls(urls: readonly string[]): void {
    for (const key of urls.map(repositoryKey)) if (key !== undefined) this.#repositories.add(key);
  }

  #urlsOf({ kind, name }: Source): readonly string[] {
    if (kind === 'Application') return [name];

    return kind === 'GitRepository' ? (this.#urls.get(name) ?? []) : [];
  }
}

function declaredUrls(files: GitFiles): ReadonlyMap<string, readonly string[]> {
  const repositories = [...files]
    .flatMap(([file, text]) => (/^kind\W+GitRepository\b/m.test(text) ? otherObjectsOfFile(files, file).objects : []))
    .filter((one) => isOfGroup(one, 'source.toolkit.fluxcd.io', 'GitRepository'));
  const urlOf = ({ fields }: GitDocument): string => textField(fieldsOf(fields['spec']), 'url') ?? '';

  return new Map([...groupBy(repositories, (one) => nameOf(one).name)].map(([name, all]) => [name, all.map(urlOf)]));
}

/** The URL that a release of the chart flux-instance syncs. */
function instanceUrl({ fields }: GitDocument): readonly string[] {
  const { instance } = fieldsOf(fieldsOf(fields['spec'])['values']);
  const url = textField(fieldsOf(fieldsOf(instance)['sync']), 'url');

  return url === undefined ? [] : [url];
}

/** Where nothing names the repository, it is the source with the most paths that exist here. */
function mostUsed(uses: readonly SourceUse[]): readonly SourceUse[] {
  const groups = [...groupBy(uses, ({ name }) => name).values()];
  const most = Math.max(...groups.map(({ length }) => length));

  return groups.filter(({ length }) => length === most).flat();
}

/**
 * The owner and the name of a repository, which stay the same over SSH, over HTTPS, and at a host name that only the cluster knows. Undefined
 * for a URL that is missing or has a placeholder.
 */
function repositoryKey(url: string): string | undefined {
  if (url === '' || /\$\{|\{\{/.test(url)) return undefined;

  const parts = url
    .toLowerCase()
    .replace(/(\.git)?\/*$/, '')
    .split(/[/:]/);

  return parts.slice(-2).join('/');
}
