/** Stand-ins for the charts of a bootstrap chain, chosen by their role and by words in their names. */
import { at, textAt, type Tree } from '../machine/tree.ts';
import { dnsService } from './dns-address.ts';
import {
  argoCdStandIn,
  controller,
  definition,
  deployment,
  documents,
  fluxDefinitions,
  standInManifests,
} from './stand-ins.ts';

export interface ChainChart {
  readonly role: string;
  readonly release: string;
  readonly chart: string;
  readonly namespace: string;
  readonly values: Tree;
}

const CUSTOM_KINDS = [
  { words: /prometheus|monitor/, apiVersion: 'monitoring.coreos.com/v1', kind: 'ServiceMonitor' },
  { words: /cert-manager(?!-)/, apiVersion: 'cert-manager.io/v1', kind: 'Certificate' },
] as const;

export function chainStandIn({ role, release, chart, namespace, values }: ChainChart): string {
  const name = `${release} ${chart.split('/').at(-1)}`;
  if (role === 'cni')
    return standInManifests(
      /\bcilium\b/.test(name) ? 'cilium' : /calico|tigera/.test(name) ? 'tigera-operator' : release,
      namespace,
      values,
    );

  if (role === 'argocd') return argoCdStandIn(release, namespace, values);
  if (role === 'flux')
    return documents([controller('flux', 'kustomize-controller', namespace), ...fluxSync(namespace, values)]);
  if (role === 'crds') return documents([definition(`${release}.simulated/v1`, 'StandIn'), ...knownDefinitions(name)]);

  const labels = /(?<!external-)dns/.test(name) ? { 'k8s-app': 'kube-dns' } : undefined;
  return documents([
    ...knownDefinitions(name),
    ...(/\bcrds?\b/.test(name) ? [] : [deployment(release, namespace, labels)]),
    ...(labels === undefined ? [] : [dnsService(release, namespace, labels, clusterIpIn(values))]),
  ]);
}

/** Charts keep the address of their Service under different keys. */
function clusterIpIn(values: Tree): string | undefined {
  return /"clusterIPs?":\[?"([^"]+)"/i.exec(JSON.stringify(values))?.[1];
}

/** The chart's `crds/` folder. */
export function chainCrds(role: string | undefined): string {
  return role === 'flux' ? documents(fluxDefinitions()) : '';
}

/** The stand-in for a URL under `bootstrap.crds`. */
export function crdManifestStandIn(name: string, url: string): string {
  return documents([definition(`${name}.simulated/v1`, 'StandIn'), ...knownDefinitions(url)]);
}

/** Empty objects of these kinds, which show that a chart needs their CRDs. */
export function customObjects(kinds: readonly string[], name: string): string {
  const used = CUSTOM_KINDS.filter(({ kind }) => kinds.includes(kind));
  return documents(used.map(({ apiVersion, kind }) => ({ apiVersion, kind, metadata: { name } })));
}

function knownDefinitions(name: string): readonly unknown[] {
  return CUSTOM_KINDS.filter(({ words }) => words.test(name)).map(({ apiVersion, kind }) =>
    definition(apiVersion, kind),
  );
}

/** The objects that flux-operator would make of the flux-instance chart's `instance.sync`. */
function fluxSync(namespace: string, values: Tree): readonly unknown[] {
  const sync = at(values, 'instance', 'sync');
  const url = textAt(sync, 'url');
  if (url === undefined) return [];

  const metadata = { name: namespace, namespace };
  const secretRef = { name: textAt(sync, 'pullSecret') };
  const spec = { path: textAt(sync, 'path'), sourceRef: { kind: 'GitRepository', name: namespace } };

  return [
    {
      apiVersion: 'source.toolkit.fluxcd.io/v1',
      kind: 'GitRepository',
      metadata,
      spec: { url, ref: { name: textAt(sync, 'ref') ?? 'refs/heads/main' }, ...(secretRef.name && { secretRef }) },
    },
    { apiVersion: 'kustomize.toolkit.fluxcd.io/v1', kind: 'Kustomization', metadata, spec },
  ];
}
