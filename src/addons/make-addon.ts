/** From a recipe to the objects that are applied: rendered or read, put into their namespaces, with what the cluster has made already kept. */
import type { Addon } from '../kubernetes/addons/apply.ts';
import { Kinds, servedApis } from '../kubernetes/addons/kinds.ts';
import { objectKey, readManifests, referenceOf } from '../kubernetes/addons/manifests.ts';
import type { KubernetesSession, LiveObject, Manifest, ObjectServer } from '../kubernetes/port.ts';
import { IchorError } from '../base/errors.ts';
import { fieldsOf, isRecord, optional } from '../base/record.ts';
import type { RepositoryWants } from '../spec/gitops.ts';
import type { SecretReference } from '../spec/model.ts';
import { parseSecretReference } from '../spec/secret-reference.ts';
import type { Clock } from '../base/system.ts';
import { generatedValues, keepGenerated } from './generated-values.ts';
import { helmRelease, isHook, releasePlace, withHelmMarks } from './helm-release.ts';
import type { GitFiles } from './git/held-chart.ts';
import { createClusterHelm, type ReadNodeFile } from './cluster-helm.ts';
import type { ChartOrder, ChartRenderer, RenderedChart } from './helm.ts';
import { merge } from '../base/merge.ts';
import type { ChartSource, FileSource, Recipe, SecretRecipe } from './recipe.ts';

export interface AddonSources {
  readonly charts: ChartRenderer;
  /** Of the pod that renders charts where `charts` finds no Helm. */
  readonly helmImage: string;
  /** A path, relative to the cluster file, or an address. */
  readFile(place: string, signal: AbortSignal): Promise<string>;
  /** The value of a reference to a secret. */
  secret(reference: SecretReference): Promise<string>;
  /** The user's environment variables; absent in a simulation. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** A new one each time. */
  password(): string;
  /** The text files of a GitOps repository; undefined where nothing is fetched. */
  readRepository(repository: RepositoryWants, signal: AbortSignal): Promise<GitFiles | undefined>;
}

export interface MakeOptions {
  readonly sources: AddonSources;
  readonly session: KubernetesSession;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  report(message: string): void;
  readonly readNodeFile?: ReadNodeFile;
  /** Version of the same product that the cluster has. */
  readonly installed?: string;
  /** Of the recipe; another one than the cluster has is an upgrade. */
  readonly digest: string;
  readonly installedDigest?: string;
}

export async function makeAddon(recipe: Recipe, options: MakeOptions): Promise<Addon> {
  const version = recipe.version ?? options.installed ?? recipe.latest;
  const source = (version === undefined ? undefined : recipe.sourceFor?.(version)) ?? recipe.source;
  const found =
    source.kind === 'chart'
      ? await fromChart({ ...recipe, source }, version, options)
      : await fromFiles(source, version, options);
  const secrets = await Promise.all((recipe.secrets ?? []).map((secret) => secretObject(secret, options)));
  return {
    name: recipe.name,
    title: version === undefined ? recipe.product : `${recipe.product} ${version}`,
    digest: options.digest,
    ...(recipe.onlyMissing === undefined ? {} : { onlyMissing: recipe.onlyMissing }),
    ...optional('defaultedBy', recipe.defaultedBy),
    objects: [...found, ...recipe.objects, ...secrets],
  };
}

async function fromChart(
  { source, usesKinds = {} }: Recipe & { readonly source: ChartSource },
  version: string | undefined,
  options: MakeOptions,
): Promise<readonly Manifest[]> {
  const { session, signal, clock } = options;
  const { objects: server } = session;
  const order = {
    ...source,
    ...(version === undefined ? {} : { version }),
    kubernetes: await session.version({ signal }),
    apiVersions: await servedApis(server, { signal }),
  };
  for (const [kind, warning] of Object.entries(usesKinds))
    if (!order.apiVersions.includes(kind)) options.report(warning);
  const chart = await rendered(order, options);
  const made = chart.manifests.map((text) => readManifests(text, `chart ${source.chart}`));
  // Helm runs hooks only around its own installs; here they would be ordinary objects that never go away.
  const renderings = made.map((objects) => objects.filter((object) => !isHook(object)));
  const hooks = await placed(made[0]?.filter(isHook) ?? [], source.namespace, server, signal);
  const [first = [], second = []] = await Promise.all(
    renderings.map((objects) => placed(objects, source.namespace, server, signal)),
  );
  const generated = generatedValues(first, second);
  const live = await readLive(
    server,
    generated.map(({ object }) => object),
    signal,
  );
  const isUpgrade = options.installedDigest !== undefined && options.installedDigest !== options.digest;
  const objects = keepGenerated(first, generated, live, isUpgrade).map((object) => withHelmMarks(object, source));
  const before = await server.get(releasePlace(source), { signal });
  const release = { source, chart, objects, hooks, now: clock.now(), ...(before === undefined ? {} : { before }) };
  return [...objects, helmRelease(release)];
}

/** A chart in a folder is only here: a pod cannot have it. */
async function rendered(order: ChartOrder, options: MakeOptions): Promise<RenderedChart> {
  const { sources, session, clock, signal, report, readNodeFile } = options;
  try {
    return await sources.charts.render(order, signal);
  } catch (reason) {
    const isRemote = order.repository !== undefined || order.chart.startsWith('oci://');
    if (!(reason instanceof IchorError) || reason.code !== 'not-found' || !isRemote) throw reason;
    report(`there is no \`helm\` on the PATH: a pod in the cluster renders the chart ${order.chart}`);
    return createClusterHelm({
      session,
      clock,
      image: sources.helmImage,
      ...optional('readNodeFile', readNodeFile),
    }).render(order, signal);
  }
}

async function fromFiles(
  { places, namespace, movedFrom, changes = [] }: FileSource,
  version: string | undefined,
  { sources, session, signal }: MakeOptions,
): Promise<readonly Manifest[]> {
  const texts = await Promise.all(
    places.map(async (place) => {
      const named = place.replaceAll('VERSION', version ?? '');
      return readManifests(await sources.readFile(named, signal), named);
    }),
  );
  const objects = texts.flat().map((object) => changed(object, changes));
  const own = movedFrom === undefined ? objects : objects.map((object) => moved(object, movedFrom, namespace));
  return placed(own, namespace, session.objects, signal);
}

/** As kustomize's `namespace` does it: the Namespace itself, the objects in it, and the accounts that bindings name. */
function moved(object: Manifest, from: string, to: string): Manifest {
  const { kind, metadata, subjects } = object;
  if (kind === 'Namespace') return metadata.name === from ? { ...object, metadata: { ...metadata, name: to } } : object;
  const follow = (subject: unknown): unknown =>
    isRecord(subject) && subject['namespace'] === from ? { ...subject, namespace: to } : subject;
  return {
    ...object,
    metadata: metadata.namespace === from ? { ...metadata, namespace: to } : metadata,
    ...(Array.isArray(subjects) && { subjects: subjects.map(follow) }),
  };
}

function changed(object: Manifest, changes: readonly Manifest[]): Manifest {
  const own = changes.find(({ kind, metadata }) => kind === object.kind && metadata.name === object.metadata.name);
  return own === undefined ? object : { ...object, ...merge(object, own), metadata: metadataOf(object, own) };
}

function metadataOf({ metadata }: Manifest, change: Manifest): Manifest['metadata'] {
  const { labels, annotations } = change.metadata;
  return {
    ...metadata,
    ...(labels === undefined ? {} : { labels: { ...metadata.labels, ...labels } }),
    ...(annotations === undefined ? {} : { annotations: { ...metadata.annotations, ...annotations } }),
  };
}

/** Objects of kinds with namespaces get one; those of the whole cluster must have none. */
async function placed(
  objects: readonly Manifest[],
  namespace: string,
  server: ObjectServer,
  signal: AbortSignal,
): Promise<readonly Manifest[]> {
  const kinds = new Kinds(server);
  const own = new Map(
    objects.flatMap((object) => {
      const defined = definedKind(object);
      return defined === undefined ? [] : [defined];
    }),
  );
  return Promise.all(
    objects.map(async (object) => {
      const address = await kinds.addressOf(referenceOf(object), { signal });
      const group = object.apiVersion.split('/')[0] ?? '';
      const isNamespaced =
        address === undefined ? (own.get(`${group}/${object.kind}`) ?? true) : address.namespace !== undefined;
      const { namespace: written, ...metadata } = object.metadata;
      return { ...object, metadata: isNamespaced ? { ...metadata, namespace: written ?? namespace } : metadata };
    }),
  );
}

/** `cilium.io/CiliumNode` and whether it belongs to a namespace. */
function definedKind({ kind, spec }: Manifest): readonly [string, boolean] | undefined {
  if (kind !== 'CustomResourceDefinition' || !isRecord(spec) || !isRecord(spec['names'])) return undefined;
  return [`${String(spec['group'])}/${String(spec['names']['kind'])}`, spec['scope'] === 'Namespaced'];
}

async function readLive(
  server: ObjectServer,
  objects: readonly Manifest[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, LiveObject>> {
  const kinds = new Kinds(server);
  const found = await Promise.all(
    objects.map(async (object) => {
      const reference = referenceOf(object);
      const address = await kinds.addressOf(reference, { signal });
      const live = address === undefined ? undefined : await server.get(address, { signal });
      return live === undefined ? [] : [[objectKey(reference), live] as const];
    }),
  );
  return new Map(found.flat());
}

async function secretObject(
  {
    namespace,
    name,
    labels,
    text,
    references,
    registry,
    passwords,
    data: written = {},
    file = '',
    fromEnvironment,
  }: SecretRecipe,
  { sources, session, signal }: MakeOptions,
): Promise<Manifest> {
  const live = await session.objects.get({ apiVersion: 'v1', plural: 'secrets', namespace, name }, { signal });
  const present = fieldsOf(live?.['data']);
  const referred = await Promise.all(
    Object.entries(references).map(async ([key, reference]) => [key, await sources.secret(reference)] as const),
  );
  if (registry !== undefined) {
    const config = JSON.stringify({ auths: { [registry]: { ...text, ...Object.fromEntries(referred) } } });
    const type = 'kubernetes.io/dockerconfigjson';
    return {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name, namespace, labels },
      type,
      data: { '.dockerconfigjson': encoded(config) },
    };
  }
  const filled = await Promise.all(
    Object.entries(written).map(async ([key, value]) => {
      const found = await withSecrets(value, file, sources);
      return [key, typeof found === 'string' ? found : JSON.stringify(found)] as const;
    }),
  );
  const plain = { ...text, ...fromEnvironment?.(sources.env ?? {}) };
  const data = [...Object.entries(plain), ...referred, ...filled].map(([key, value]) => [key, encoded(value)] as const);
  // Generated passwords stay: programs that run have read them.
  const made = passwords.map((key) => [key, present[key] ?? encoded(sources.password())] as const);
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace, labels },
    data: Object.fromEntries([...data, ...made]),
  };
}

async function withSecrets(value: unknown, file: string, sources: AddonSources): Promise<unknown> {
  const reference = parseSecretReference(value, file);
  if (reference !== undefined) return sources.secret(reference);
  if (Array.isArray(value)) return Promise.all(value.map((item) => withSecrets(item, file, sources)));
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).map(
    async ([key, item]) => [key, await withSecrets(item, file, sources)] as const,
  );
  return Object.fromEntries(await Promise.all(entries));
}

function encoded(text: string): string {
  return Buffer.from(text).toString('base64');
}
