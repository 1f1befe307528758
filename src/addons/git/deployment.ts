/** Follows Flux' Kustomizations and Argo CD's Applications from a cluster's folder, and gives the objects as the tool would apply them. */
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { folderInArtifact } from './artifacts.ts';
import { substituted, type Variables } from './flux-variables.ts';
import {
  isOfGroup,
  resolveInRepository,
  withDoubts,
  writtenNameOf,
  type GitDocument,
  type GitFiles,
} from './held-chart.ts';
import type { Built, Kustomize } from './kustomize.ts';
import { argoSource, fluxSource, OwnSources, type ClusterPlace, type SourceUse } from './own-sources.ts';
import { dataOf, References } from './references.ts';

export interface Deployment {
  /** Also those that are not the cluster's own. An object that is deployed in several ways is there once for each. */
  readonly documents: readonly GitDocument[];
  /** The files that are known to be deployed: from `path`, or without one by any Kustomization or Application. */
  readonly files: ReadonlySet<string>;
  /** False if the cluster's folder is the whole repository. Then no object is foreign. */
  readonly hasRoot: boolean;
  /** The builds behind `files`, without that of the cluster's folder. */
  readonly builds: readonly SyncBuild[];
  readonly sources: OwnSources;
}

/** What one Kustomization or Application applies. */
export interface SyncBuild extends Built {
  /** The Kustomizations or Applications that lead here, with its own last. Empty for a root that is not in Git. */
  readonly way: readonly GitDocument[];
  readonly folders: readonly string[];
}

/** `supplied` are the Secrets and ConfigMaps that the cluster gets from elsewhere. */
export function deploymentOf(
  files: GitFiles,
  kustomize: Kustomize,
  supplied: readonly GitDocument[],
  { path, repo }: ClusterPlace,
): Deployment {
  const root = resolveInRepository('', path ?? '') ?? '';
  const hasRoot = root !== '' || kustomize.kustomizations.has('');
  const outermost = kustomize.outermost();
  const all = outermost.map((one) => (hasRoot ? { ...one, isForeign: true as const } : one));
  const uses = all.flatMap((one) => pathsOf(one, kustomize));
  const sources = new OwnSources(files, all, uses, { root, repo });
  const follower = new Follower(kustomize, sources);
  const built: Built = hasRoot ? kustomize.build(root) : { objects: [], files: [] };
  const inRoot = new Set(built.files);

  // The Kustomization of the cluster's folder need not lie in it.
  const entries = outermost.filter(
    (one) => hasRoot && !inRoot.has(one.file) && isFluxSync(one) && follower.syncsOf(one)[0]?.folder === root,
  );
  const own = follower.follow(
    [...entries, ...built.objects],
    [...supplied, ...all.filter(({ file }) => !inRoot.has(file))],
  );
  const ownDocuments = [...own.documents, ...own.loose];
  const ownFiles = new Set([...inRoot, ...own.files, ...entries.map(({ file }) => file)]);
  const isOther = ({ file }: GitDocument): boolean => !ownFiles.has(file);
  const rest = follower.follow(all.filter(isOther), [...supplied, ...ownDocuments]);
  const agreed = agreedVariables(own.variables.length > 0 ? own.variables : rest.variables);
  const guessed = (one: GitDocument): GitDocument => (agreed === undefined ? one : substituted(one, agreed));

  // A Kustomization that the cluster's folder does not lead to may get its variables from a parent that Ichor has not found.
  const others = rest.documents.map((one) => (hasRoot && one.unresolved === undefined ? guessed(one) : one));
  return {
    documents: [...supplied, ...ownDocuments, ...[...others, ...rest.loose.map(guessed)].filter(isOther)],
    files: hasRoot ? ownFiles : rest.files,
    hasRoot,
    builds: (hasRoot ? own : rest).builds,
    sources,
  };
}

/** For objects that are deployed in a way which Ichor cannot follow: the values on which all Kustomizations agree. */
function agreedVariables(all: readonly Variables[]): Variables | undefined {
  const values = new Map<string, string | null>();
  for (const [name, value] of all.flatMap((one) => [...one.values]))
    values.set(name, values.has(name) && values.get(name) !== value ? null : value);
  return all.length === 0 ? undefined : { values };
}

/** One folder that a Kustomization or an Application deploys. */
interface Sync {
  readonly folder: string;
  /** What it adds to the folder's kustomization. */
  readonly settings: Fields;
}

interface Followed {
  /** What the Kustomizations and Applications deploy. */
  readonly documents: readonly GitDocument[];
  /** The given objects that none of them deploys. */
  readonly loose: readonly GitDocument[];
  readonly files: ReadonlySet<string>;
  readonly builds: readonly SyncBuild[];
  readonly variables: readonly Variables[];
  /** The Kustomizations and Applications that another one deploys. */
  readonly nested: ReadonlySet<string>;
  /** Each Kustomization or Application with its variables. Equal states give equal results. */
  readonly states: ReadonlySet<string>;
}

/** The paths of a Kustomization or an Application whose folders this repository has, each with the settings for its build. */
function pathsOf(document: GitDocument, kustomize: Kustomize): readonly (SourceUse & { readonly given: Fields })[] {
  const spec = specOf(document);
  const isFlux = isFluxSync(document);
  if (!isFlux && !isOfGroup(document, 'argoproj.io', 'Application')) return [];

  // A missing path means the root only in a Kustomization that could be read.
  const mayBeRoot = isFlux && !document.unreadable;
  return (isFlux ? [spec] : [spec['source'], ...listField(spec, 'sources')].filter(isRecord)).flatMap((source) => {
    const written = resolveInRepository('', textField(source, 'path') ?? '');
    const folder =
      written === undefined ? undefined : (folderInArtifact(kustomize.files, document, written) ?? written);
    if (folder === undefined || !kustomize.isFolder(folder) || (folder === '' && !mayBeRoot)) return [];

    return isFlux
      ? { ...fluxSource(spec), folder, given: spec }
      : { ...argoSource(source), folder, given: fieldsOf(source['kustomize']) };
  });
}

const MAX_ROUNDS = 6;
const MAX_SYNCS = 50_000;

class Follower {
  readonly #kustomize: Kustomize;
  readonly #sources: OwnSources;
  readonly #deployed = new Map<string, Built>();

  constructor(kustomize: Kustomize, sources: OwnSources) {
    this.#kustomize = kustomize;
    this.#sources = sources;
  }

  syncsOf(document: GitDocument): readonly Sync[] {
    return pathsOf(document, this.#kustomize)
      .filter((use) => this.#sources.follows(use, use.folder))
      .map(({ folder, given }) => ({ folder, settings: this.#settingsOf(given, folder) }));
  }

  #settingsOf(given: Fields, folder: string): Fields {
    const { targetNamespace, namespace = targetNamespace, namePrefix, nameSuffix, patches, images } = given;
    const exists = (path: unknown): boolean =>
      this.#kustomize.isFolder(resolveInRepository(folder, String(path)) ?? '/');
    const components = listField(given, 'components').filter(
      (path) => given['ignoreMissingComponents'] !== true || exists(path),
    );
    const settings = Object.entries({ namespace, namePrefix, nameSuffix, patches, images, components });

    return Object.fromEntries(
      settings.filter(([, value]) => (Array.isArray(value) ? value.length > 0 : Boolean(value))),
    );
  }

  /** One Kustomization may deploy the variables of another, so this goes round until nothing changes, as Flux' retries do. */
  follow(objects: readonly GitDocument[], others: readonly GitDocument[]): Followed {
    let last = this.#round(objects, new References([...others, ...objects]), new Set());
    for (let round = 1; round < MAX_ROUNDS; round += 1) {
      const { documents, loose, files, nested, states } = last;
      const known = [...others.filter(({ file }) => !files.has(file)), ...documents, ...loose];
      last = this.#round(objects, new References(known), nested);
      if (last.states.size === states.size && [...last.states].every((state) => states.has(state))) break;
    }

    return last;
  }

  /** A Kustomization that another one deploys counts only as that one has patched it. */
  #round(objects: readonly GitDocument[], references: References, wasNested: ReadonlySet<string>): Followed {
    const documents: GitDocument[] = [];
    const builds: SyncBuild[] = [];
    const variables: Variables[] = [];
    const files = new Set<string>();
    const nested = new Set<string>();
    const states = new Set<string>();
    const enter = (parent: GitDocument, way: readonly GitDocument[]): void => {
      const own = isFluxSync(parent) ? variablesOf(parent, references) : undefined;
      const state = JSON.stringify([parent, own && { ...own, values: [...own.values] }]);
      if (states.has(state) || states.size > MAX_SYNCS) return;

      states.add(state);
      if (own !== undefined) variables.push(own);
      const built = this.#deployed.get(state) ?? this.#deploy(parent, own);
      this.#deployed.set(state, built);
      builds.push({ ...built, way, folders: this.syncsOf(parent).map(({ folder }) => folder) });
      const above = way.map(originOf);
      for (const file of built.files) files.add(file);

      for (const child of built.objects) {
        documents.push(child);
        if (this.syncsOf(child).length === 0 || above.includes(originOf(child))) continue;
        nested.add(originOf(child));
        enter(child, [...way, child]);
      }
    };
    const syncs = objects.filter((one) => this.syncsOf(one).length > 0);
    const rank = (one: GitDocument): number => Number(wasNested.has(originOf(one)));
    for (const one of syncs.toSorted((left, right) => rank(left) - rank(right)))
      if (!nested.has(originOf(one))) enter(one, [one]);
    const loose = objects.filter(({ file }) => !files.has(file));

    return { documents, loose, files, builds, variables, nested, states };
  }

  #deploy(parent: GitDocument, variables: Variables | undefined): Built {
    const { file, through = file, isForeign } = parent;
    const parts = this.syncsOf(parent).map(({ folder, settings }) =>
      this.#kustomize.buildWith(folder, { file, fields: settings }),
    );
    const objects = parts
      .flatMap((part) => part.objects)
      .map((one) => withDoubts({ ...one, through, ...(isForeign && { isForeign }) }, parent))
      .map((one) => (variables === undefined ? one : substituted(one, variables)));

    return { objects, files: parts.flatMap((part) => part.files) };
  }
}

/**
 * A later entry of `substituteFrom` wins, and `substitute` wins over all. Undefined if Flux substitutes nothing, not even defaults. A source
 * that is not in Git at all is taken to override nothing.
 */
function variablesOf(sync: GitDocument, references: References): Variables | undefined {
  const postBuild = fieldsOf(specOf(sync)['postBuild']);
  const sources = listField(postBuild, 'substituteFrom').map((one) => references.find(fieldsOf(one), sync));
  const inline = { ...sync, fields: { data: postBuild['substitute'] } };
  const values = new Map<string, string | null>();

  for (const source of [...sources.filter((one) => one !== undefined), inline])
    for (const [name, text] of dataOf(source)) {
      const isKnown = text !== null && !source.unresolved?.some((expression) => text.includes(expression));
      values.set(name, isKnown ? text.replaceAll('\n', '') : null);
    }

  // Flux 2.9 has added `Always`, which fills in the defaults also without any variable.
  const strategy = textField(postBuild, 'substituteStrategy') ?? 'WithVariables';
  if (values.size + sources.length === 0 && strategy === 'WithVariables') return undefined;

  const isKnownStrategy = strategy === 'WithVariables' || strategy === 'Always';
  const unknown = isKnownStrategy ? [] : [`the effect of \`substituteStrategy\` in ${sync.file}`];
  const { unresolved: _, ...variables } = withDoubts<Variables>({ values }, ...sources, { unknown });
  return variables;
}

export function isFluxSync(document: GitDocument): boolean {
  return isOfGroup(document, 'kustomize.toolkit.fluxcd.io', 'Kustomization');
}

export function specOf({ fields }: GitDocument): Fields {
  return fieldsOf(fields['spec']);
}

function originOf(document: GitDocument): string {
  return `${document.file}#${writtenNameOf(document).name}`;
}
