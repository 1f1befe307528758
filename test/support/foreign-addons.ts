/** Objects as Helm, Flux and Argo CD leave them in a cluster, for tests of what Ichor did not install. */
import { merge } from '../../src/base/merge.ts';
import type { Fields } from '../../src/base/record.ts';
import { KindResolver } from '../../src/kubernetes/addons/kinds.ts';
import { referenceOf } from '../../src/kubernetes/addons/manifests.ts';
import { encodeHelmRelease } from '../../src/kubernetes/helm-releases.ts';
import type { Manifest, ObjectServer } from '../../src/kubernetes/port.ts';
import type { OperatorWorld } from './example-world.ts';

const APIS: Readonly<Record<string, string>> = {
  DaemonSet: 'apps/v1',
  Deployment: 'apps/v1',
  Application: 'argoproj.io/v1alpha1',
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
  const [[namespace, name], [chartName, version]] = [place.split('/'), chart.split(' ')];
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
  ['helm.toolkit', 'helm-controller'],
  ['kustomize.toolkit', 'kustomize-controller'],
  ['tracking-id', 'argocd-controller'],
  ['meta.helm.sh', 'helm'],
] as const;

/** Applies each object after its namespace and CRD, as the field manager that its marks name. */
export async function install(world: OperatorWorld, objects: readonly Manifest[]): Promise<void> {
  for (const stage of [objects.flatMap(prerequisites), objects]) {
    await world.withKubernetes((session) => applyAll(session.objects, stage));
    await world.clock.advance(120_000);
  }
}

async function applyAll(server: ObjectServer, objects: readonly Manifest[]): Promise<void> {
  for (const one of objects) {
    const address = await new KindResolver(server).addressOf(referenceOf(one));
    if (address === undefined) throw new Error(`the cluster has no kind ${one.kind}`);
    const manager = MANAGERS.find(([mark]) => JSON.stringify(one.metadata).includes(mark))?.[1] ?? 'kubectl';
    await server.apply(address, one, { manager, force: true });
  }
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
