/** A cluster file with a bootstrap chain, and its Git repository in the usual shape. */
import { stringify } from 'yaml';
import { operatorWorld, type OperatorWorld, type WorldOptions } from './example-world.ts';
import { simulatedAddons } from '../../src/app/runs/addon-sources.ts';

const SECRET = 'apiVersion: v1\nkind: Secret\nmetadata: { name: settings }\nstringData: { ZONE: home.example }\n';

const ROOT = `
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: apps, namespace: flux-system }
spec: { path: ./apps, postBuild: { substituteFrom: [{ kind: Secret, name: settings }] } }
`;

export function helmRelease(
  namespace: string,
  name: string,
  values: object = {},
  tag = '1.20.5',
): Record<string, string> {
  const metadata = { name };
  const source = { url: `oci://charts.example/${name}`, ref: { tag } };
  const spec = { chartRef: { kind: 'OCIRepository', name }, values };

  return {
    [`apps/${namespace}/kustomization.yaml`]: `namespace: ${namespace}\n`,
    [`apps/${namespace}/${name}/source.yaml`]: stringify({
      apiVersion: 'source.toolkit.fluxcd.io/v1',
      kind: 'OCIRepository',
      metadata,
      spec: source,
    }),
    [`apps/${namespace}/${name}/release.yaml`]: stringify({
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata,
      spec,
    }),
  };
}

export const DNS_VALUES = { service: { clusterIP: '10.96.0.10' } };

export const REPOSITORY: Readonly<Record<string, string>> = {
  'cluster/apps.yaml': ROOT,
  ...helmRelease('kube-system', 'cilium', {
    securityContext: { privileged: true },
    prometheus: { enabled: true, serviceMonitor: { enabled: true } },
  }),
  ...helmRelease('kube-system', 'coredns', {
    ...DNS_VALUES,
    zone: '${ZONE}',
    script: '$${HOME}',
    label: '{{ .Release.Name }}',
  }),
  ...helmRelease('monitoring', 'prometheus'),
  ...helmRelease('cert-manager', 'cert-manager'),
  ...helmRelease('flux-system', 'flux-operator'),
  ...helmRelease('flux-system', 'flux-instance', {
    instance: { sync: { url: 'https://git.example/ops', path: 'own' } },
  }),
};

export const CHAIN = `
gitops: { flux: { repo: "https://git.example/ops", path: cluster } }
bootstrap:
  namespaces: [{ name: storage, labels: { tier: disks } }]
  secrets: [settings.yaml]
  crds: [prometheus, cert-manager]
  releases: [cilium, coredns, cert-manager, flux-operator, flux-instance]
`;

export interface ChainOptions extends WorldOptions {
  /** Files that replace those of the repository. */
  readonly git?: Readonly<Record<string, string>>;
  readonly cni?: string;
  readonly kubernetes?: string;
  readonly hasTalosDns?: boolean;
  readonly helmfile?: string;
  /** The key that the chain gives to Flux. */
  readonly ageKey?: string;
}

/** One node, without Talos' CNI and CoreDNS. */
export function chainWorld(
  keys: string,
  { git, cni = 'none', hasTalosDns = false, helmfile = '', ageKey, kubernetes, ...options }: ChainOptions = {},
): Promise<OperatorWorld> {
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: ${kubernetes ?? 'v1.36.3'}
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], cni: ${cni} }
scheduling: true
patches: [{ cluster: { coreDNS: { disabled: ${!hasTalosDns} } } }]
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
${keys}`;
  const secret = ageKey === undefined ? SECRET : SECRET.replace('ZONE', `age.agekey: ${ageKey}, ZONE`);

  return operatorWorld(
    { text, files: { 'settings.yaml': secret, 'helmfile.yaml': helmfile } },
    {
      ...options,
      addonSources: {
        readRepository: async () => new Map(Object.entries({ ...REPOSITORY, ...git })),
        readFile: async (place, signal) =>
          place === 'settings.yaml' ? secret : simulatedAddons.readFile(place, signal),
        ...options.addonSources,
      },
    },
  );
}
