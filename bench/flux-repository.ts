/**
 * A Flux repository in the shape of the common home-lab template. Each release has a Kustomization of its own, which the root patches with
 * variables and defaults, and about 2 KB of values. Ten releases share a namespace.
 */
import { stringify } from 'yaml';

const CHAIN: Readonly<Record<string, readonly [namespace: string, values: object]>> = {
  cilium: ['kube-system', { securityContext: { privileged: true }, cluster: { id: '${CLUSTER_ID}' } }],
  coredns: ['kube-system', { service: { clusterIP: '10.96.0.10' } }],
  'cert-manager': ['cert-manager', {}],
  'flux-operator': ['flux-system', {}],
  'flux-instance': ['flux-system', { instance: { sync: { url: 'https://git.example/ops', path: 'kubernetes/flux' } } }],
};

export const CHAIN_SIZE = Object.keys(CHAIN).length;
export const CHAIN_KEYS = `scheduling: true
patches: [{ apiVersion: v1alpha1, kind: KubeCoreDNSConfig, enabled: false }]
gitops: { flux: { checkout: ., path: kubernetes/flux } }
bootstrap: { releases: [${Object.keys(CHAIN).join(', ')}] }
`;

const object = (apiVersion: string, kind: string) => (name: string, spec: object) =>
  stringify({ apiVersion, kind, metadata: { name }, spec }, { aliasDuplicateObjects: false });
const sync = object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization');
const release = object('helm.toolkit.fluxcd.io/v2', 'HelmRelease');
const source = object('source.toolkit.fluxcd.io/v1', 'OCIRepository');
const COMMON = { interval: '1h', prune: true, sourceRef: { kind: 'GitRepository', name: 'flux-system' } };

export function fluxRepository(size: number): ReadonlyMap<string, string> {
  const others = Array.from({ length: size - CHAIN_SIZE }, (_, index) => {
    const name = `app-${index}`;
    return [name, [`group-${Math.floor(index / 10)}`, applicationValues(name)]] as const;
  });
  const defaults = { patch: release('any', { install: { crds: 'CreateReplace' } }), target: { kind: 'HelmRelease' } };
  const inherited = { postBuild: { substituteFrom: [{ kind: 'ConfigMap', name: 'settings' }] }, patches: [defaults] };
  const patches = [{ patch: sync('any', inherited), target: { kind: 'Kustomization' } }];
  const data = { CLUSTER_ID: '1', DOMAIN: 'home.example', TIMEZONE: 'Europe/Berlin' };
  const files = new Map([
    ['kubernetes/flux/apps.yaml', sync('apps', { ...COMMON, path: './kubernetes/apps', patches })],
    ['kubernetes/common/kustomization.yaml', 'kind: Component\nresources: [settings.yaml]\n'],
    [
      'kubernetes/common/settings.yaml',
      stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' }, data }),
    ],
  ]);

  for (const [name, [namespace, values]] of [...Object.entries(CHAIN), ...others]) {
    const list = `kubernetes/apps/${namespace}/kustomization.yaml`;
    const folder = `kubernetes/apps/${namespace}/${name}`;
    const start = `namespace: ${namespace}\ncomponents: [../../common]\nresources:\n`;
    const own = { path: `./${folder}/app`, targetNamespace: namespace, postBuild: { substitute: { APP: name } } };
    files
      .set(list, `${files.get(list) ?? start}  - ./${name}/ks.yaml\n`)
      .set(`${folder}/ks.yaml`, sync(name, { ...COMMON, ...own }))
      .set(`${folder}/app/kustomization.yaml`, 'resources:\n  - ./helmrelease.yaml\n  - ./ocirepository.yaml\n')
      .set(
        `${folder}/app/ocirepository.yaml`,
        source(name, { url: `oci://charts.example/${name}`, ref: { tag: '1.20.5' } }),
      )
      .set(`${folder}/app/helmrelease.yaml`, release(name, { chartRef: { kind: 'OCIRepository', name }, values }));
  }

  return files;
}

function applicationValues(name: string): object {
  const probe = {
    enabled: true,
    spec: { httpGet: { path: '/ping', port: 80 }, periodSeconds: 10, failureThreshold: 3 },
  };
  const settings = Array.from({ length: 20 }, (_, index) => [`SETTING_${index}`, `value ${index} of ${name}`]);
  const container = {
    image: { repository: `registry.example/${name}`, tag: `1.2.3@sha256:${'0a'.repeat(32)}` },
    env: { TZ: '${TIMEZONE}', URL: 'https://${APP}.${DOMAIN}', ...Object.fromEntries(settings) },
    probes: { liveness: probe, readiness: probe, startup: probe },
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
    resources: { requests: { cpu: '10m' }, limits: { memory: '512Mi' } },
  };

  return {
    controllers: { [name]: { containers: { app: container } } },
    service: { app: { ports: { http: { port: 80 } } } },
    route: { app: { hostnames: ['${APP}.${DOMAIN}'], parentRefs: [{ name: 'internal', namespace: 'network' }] } },
    persistence: { config: { existingClaim: '${APP}' }, tmp: { type: 'emptyDir' } },
  };
}
