/** Objects as Helm, Flux and Argo CD leave them in a cluster, for tests of what Ichor did not install. */
import { merge } from '../../src/base/merge.ts';
import { fieldsOf, listField, type Fields } from '../../src/base/record.ts';
import { KindResolver } from '../../src/kubernetes/addons/kinds.ts';
import { referenceOf } from '../../src/kubernetes/addons/manifests.ts';
import { encodeHelmRelease, readHelmHistory } from '../../src/kubernetes/helm-releases.ts';
import type { Manifest, ObjectAddress, ObjectServer } from '../../src/kubernetes/port.ts';
import { servedKinds } from '../../src/sim/cluster/custom-kinds.ts';
import { write } from '../../src/sim/cluster/written-objects.ts';
import { controlPlanes } from '../../src/spec/model.ts';
import type { OperatorWorld } from './example-world.ts';

const APIS: Readonly<Record<string, string>> = {
  DaemonSet: 'apps/v1',
  Deployment: 'apps/v1',
  Application: 'argoproj.io/v1alpha1',
  ApplicationSet: 'argoproj.io/v1alpha1',
  GitRepository: 'source.toolkit.fluxcd.io/v1',
  OCIRepository: 'source.toolkit.fluxcd.io/v1',
  Kustomization: 'kustomize.toolkit.fluxcd.io/v1',
  HelmRelease: 'helm.toolkit.fluxcd.io/v2',
  Installation: 'operator.tigera.io/v1',
  CustomResourceDefinition: 'apiextensions.k8s.io/v1',
};

/** `named`: `Secret web/login`, or `Namespace web`. */
export function object(named: string, fields: Fields = {}, marks: Fields = {}): Manifest {
  const [, kind = '', namespace, name = ''] = /^(\w+) (?:(.*)\/)?(.*)$/.exec(named) ?? [];
  return {
    apiVersion: APIS[kind] ?? 'v1',
    kind,
    metadata: { ...marks, name, ...(namespace && { namespace }) },
    ...fields,
  };
}

export function secret(place: string, values: Readonly<Record<string, string>>, marks: Fields = {}): Manifest {
  return object(
    `Secret ${place}`,
    { data: Object.fromEntries(Object.entries(values).map(([key, value]) => [key, btoa(value)])) },
    marks,
  );
}

/** A DaemonSet is a network agent. */
export function workload(named: string, tag: string, ...marks: readonly Fields[]): Manifest {
  const labels = { app: named.replace(/.*\//, '') };
  const spec = {
    containers: [{ name: 'main', image: `example.org/main:${tag}` }],
    tolerations: [{ operator: 'Exists' }],
    ...(named.startsWith('DaemonSet') && {
      hostNetwork: true,
      volumes: [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }],
    }),
  };

  return object(
    named,
    { spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } } },
    marks.reduce((all, one) => merge(all, one), {}),
  );
}

export function release(
  place: string,
  chart: string,
  config: Fields,
  revision = { version: 1, status: 'deployed' },
): Manifest {
  const [namespace, name] = place.split('/');
  const [chartName, version] = chart.split(' ');

  return encodeHelmRelease({
    name,
    namespace,
    config,
    version: revision.version,
    info: { status: revision.status },
    chart: { metadata: { name: chartName, version } },
  });
}

export function ofHelm(namespace: string, name: string): Fields {
  return { annotations: { 'meta.helm.sh/release-name': name, 'meta.helm.sh/release-namespace': namespace } };
}

export function ofFlux(controller: 'helm' | 'kustomize', name: string): Fields {
  return {
    labels: {
      [`${controller}.toolkit.fluxcd.io/name`]: name,
      [`${controller}.toolkit.fluxcd.io/namespace`]: 'flux-system',
    },
  };
}

export function ofArgoCd(application: string): Fields {
  return { annotations: { 'argocd.argoproj.io/tracking-id': `${application}:any` } };
}

const MANAGERS = [
  ['helm.toolkit', 'helm'],
  ['kustomize.toolkit', 'kustomize-controller'],
  ['tracking-id', 'argocd-controller'],
  ['meta.helm.sh', 'helm'],
] as const;

/** Applies each object after its namespace and CRD, as the field manager that its marks name. helm-controller only adds its labels. */
export async function install(world: OperatorWorld, objects: readonly Manifest[]): Promise<void> {
  for (const stage of [objects.flatMap(prerequisites), objects]) {
    await world.withKubernetes((session) => applyAll(world, session.objects, stage));
    await world.clock.advance(120_000);
  }
}

async function applyAll(world: OperatorWorld, server: ObjectServer, objects: readonly Manifest[]): Promise<void> {
  for (const one of objects) {
    const address = await new KindResolver(server).addressOf(referenceOf(one));
    if (address === undefined) throw new Error(`the cluster has no kind ${one.kind}`);

    const manager = MANAGERS.find(([mark]) => JSON.stringify(one.metadata).includes(mark))?.[1] ?? 'kubectl';
    const { labels = {} } = one.metadata;
    const marks = Object.entries(labels).filter(([key]) => key.startsWith('helm.toolkit'));
    const rest = Object.fromEntries(Object.entries(labels).filter(([key]) => !key.startsWith('helm.toolkit')));
    const created = marks.length === 0 ? one : { ...one, metadata: { ...one.metadata, labels: rest } };
    await server.apply(address, created, { manager, force: true });
    if (marks.length > 0) await labelAsFlux(world, server, address, Object.fromEntries(marks));
  }
}

/**
 * Takes a release over as the real helm-controller does: a new revision that inherits the labels of the last one, and Flux' labels on the
 * objects, but not on their pod templates.
 */
export async function takeOver(world: OperatorWorld, place: string, objects: readonly ObjectAddress[]): Promise<void> {
  const [namespace = '', name = ''] = place.split('/');
  const secrets = { apiVersion: 'v1', plural: 'secrets', namespace };
  await world.withKubernetes(async ({ objects: server }) => {
    const last = (await readHelmHistory(server, { namespace, name }, {})).at(-1);
    if (last === undefined) throw new Error(`the cluster has no release ${place}`);

    const old = await server.get({ ...secrets, name: `sh.helm.release.v1.${name}.v${last.revision}` });
    for (const [version, status] of [
      [last.revision, 'superseded'],
      [last.revision + 1, 'deployed'],
    ] as const) {
      const record = encodeHelmRelease({ ...last.record, version, info: { status } }, old?.metadata.labels);
      await server.apply({ ...secrets, name: record.metadata.name }, record, {
        manager: 'helm-controller',
        force: true,
      });
    }

    const labels = { 'helm.toolkit.fluxcd.io/name': name, 'helm.toolkit.fluxcd.io/namespace': namespace };
    for (const address of objects) await labelAsFlux(world, server, address, labels);
  });
}

/** helm-controller keeps the client-side mode of the release, so both it and `helm` own their fields by the operation Update. */
async function labelAsFlux(
  world: OperatorWorld,
  server: ObjectServer,
  address: ObjectAddress,
  labels: Fields,
): Promise<void> {
  const entries = listField((await server.get(address))?.metadata ?? {}, 'managedFields');
  const managedFields = entries.map((entry) => ({ ...fieldsOf(entry), operation: 'Update' }));
  updateAs(world, 'helm-controller', address, { metadata: { labels, managedFields } });
}

/** A merge patch by this field manager. */
export function updateAs(world: OperatorWorld, manager: string, address: ObjectAddress, patch: Fields): void {
  const { simulation, cluster, clock } = world;
  const kinds = Object.values(simulation.world().clusters).flatMap((one) => servedKinds(one, clock.now()));
  const kind = kinds.find(({ apiVersion, plural }) => apiVersion === address.apiVersion && plural === address.plural);
  if (kind === undefined) throw new Error(`the cluster has no ${address.plural}`);

  simulation.act(controlPlanes(cluster)[0]?.name ?? '', (turn) =>
    write(turn, { ...address, kind }, { how: 'merge', manager, body: JSON.stringify(patch) }),
  );
}

/** The object's namespace and CRD. */
export function prerequisites({ apiVersion, kind, metadata: { namespace } }: Manifest): readonly Manifest[] {
  const [group = '', name] = apiVersion.split('/');
  const plural = `${kind.toLowerCase().replace(/y$/, 'ie')}s`;
  const spec = {
    group,
    scope: namespace === undefined ? 'Cluster' : 'Namespaced',
    names: { kind, plural },
    versions: [{ name, served: true, storage: true }],
  };

  return [
    ...(namespace === undefined ? [] : [object(`Namespace ${namespace}`)]),
    ...(group.includes('.') ? [object(`CustomResourceDefinition ${plural}.${group}`, { spec })] : []),
  ];
}
