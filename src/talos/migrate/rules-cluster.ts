/** Migration rules for the Kubernetes and discovery settings that 1.14 moved out of `cluster`. */
import type { PlainValue } from '../documents-text.ts';
import {
  deletion,
  entryTarget,
  isDeletion,
  listOf,
  moveRule,
  noticeRule,
  pemOf,
  recordOf,
  target,
  textOf,
  textsOf,
  conversionRule,
} from './rule.ts';
import type { FoundField, MigrationRule, RuleOutcome, Target } from './rule.ts';
import { API_SERVER_ARGUMENTS } from './rules-api-server.ts';
import { PROXY_ARGUMENTS } from './rules-proxy.ts';
import { plainOf } from './rules-machine.ts';
import { neededNodeMasks } from './node-masks.ts';
import { mapAt } from '../effective/accessors.ts';

const CONTROL_PLANE_TAINT = 'node-role.kubernetes.io/control-plane';

export const CLUSTER_RULES: readonly MigrationRule[] = [
  moveRule('1.14', 'cluster.id', 'DiscoveryIdentityConfig', 'clusterID'),
  moveRule('1.14', 'cluster.secret', 'DiscoveryIdentityConfig', 'clusterSecret'),
  { since: '1.14', path: ['cluster', 'discovery'], apply: discovery },
  moveRule('1.14', 'cluster.clusterName', 'KubeClusterConfig', 'clusterName'),
  conversionRule('1.14', 'cluster.serviceAccount', ({ plain, root }) => [serviceAccount(plain, root)]),
  conversionRule('1.14', 'cluster.controlPlane.endpoint', ({ node }) => [
    target('KubeClusterConfig', { endpoint: node }),
  ]),
  moveRule('1.14', 'cluster.controlPlane.localAPIServerPort', 'KubeAPIServerConfig', 'apiPort'),
  conversionRule('1.14', 'cluster.network.cni', ({ plain }) => cni(recordOf(plain))),
  moveRule('1.14', 'cluster.network.dnsDomain', 'KubeNetworkConfig', 'dnsDomain'),
  { ...moveRule('1.14', 'cluster.network.podSubnets', 'KubeNetworkConfig', 'podSubnets'), apply: podSubnets },
  moveRule('1.14', 'cluster.network.serviceSubnets', 'KubeNetworkConfig', 'serviceSubnets'),
  conversionRule('1.14', 'cluster.ca', ({ plain }) => [clusterAuthority(recordOf(plain))]),
  conversionRule('1.14', 'cluster.aggregatorCA', ({ plain }) => [
    target('KubeAggregatorCAConfig', {
      'issuingCA.cert': pemOf(recordOf(plain)['crt']),
      'issuingCA.key': pemOf(recordOf(plain)['key']),
    }),
  ]),
  conversionRule('1.14', 'cluster.secretboxEncryptionSecret', ({ root }) => [encryption(root)]),
  conversionRule('1.14', 'cluster.aescbcEncryptionSecret', ({ root }) => [encryption(root)]),
  API_SERVER_ARGUMENTS,
  ...component('cluster.apiServer', 'KubeAPIServerConfig'),
  moveRule('1.14', 'cluster.apiServer.certSANs', 'KubeAPIServerConfig', 'certExtraSANs'),
  {
    since: '1.14',
    path: ['cluster', 'apiServer', 'disablePodSecurityPolicy'],
    apply: () => ({ targets: [], notices: ['is dropped: pod security policies are gone from Kubernetes'] }),
  },
  { since: '1.14', path: ['cluster', 'apiServer', 'admissionControl'], apply: admissionControl },
  moveRule('1.14', 'cluster.apiServer.auditPolicy', 'KubeAuditPolicyConfig', 'configuration'),
  conversionRule('1.14', 'cluster.apiServer.authorizationConfig', ({ plain }) => listOf(plain).map(authorizer)),
  moveRule('1.14', 'cluster.controllerManager.extraArgs', 'KubeControllerManagerConfig', 'extraArgs'),
  ...component('cluster.controllerManager', 'KubeControllerManagerConfig'),
  moveRule('1.14', 'cluster.scheduler.extraArgs', 'KubeSchedulerConfig', 'extraArgs'),
  ...component('cluster.scheduler', 'KubeSchedulerConfig'),
  moveRule('1.14', 'cluster.scheduler.config', 'KubeSchedulerConfig', 'config'),
  conversionRule('1.14', 'cluster.proxy.disabled', ({ plain }) => [
    target('KubeProxyConfig', { enabled: plain !== true }),
  ]),
  moveRule('1.14', 'cluster.proxy.image', 'KubeProxyConfig', 'image'),
  moveRule('1.14', 'cluster.proxy.mode', 'KubeProxyConfig', 'mode'),
  PROXY_ARGUMENTS,
  conversionRule('1.14', 'cluster.coreDNS.disabled', ({ plain }) => [
    target('KubeCoreDNSConfig', { enabled: plain !== true }),
  ]),
  moveRule('1.14', 'cluster.coreDNS.image', 'KubeCoreDNSConfig', 'image'),
  { since: '1.14', path: ['cluster', 'allowSchedulingOnControlPlanes'], apply: scheduling },
  { since: '1.14', path: ['cluster', 'allowSchedulingOnMasters'], apply: scheduling },
  conversionRule('1.14', 'cluster.extraManifests', ({ plain }) => externalManifests(textsOf(plain))),
  noticeRule(
    '1.14',
    'cluster.extraManifestHeaders',
    'is not migrated: in Talos 1.14 each KubeExternalManifestConfig has its own headers; put them where they are needed',
  ),
  conversionRule('1.14', 'cluster.inlineManifests', ({ plain }) => inlineManifests(listOf(plain))),
];

/** Deleting the whole list becomes a deletion of PodSecurity, the only plugin that Talos generates. Many patches do only that. */
function admissionControl({ plain }: FoundField): RuleOutcome {
  if (isDeletion(plain)) return { targets: [deletion('KubeAdmissionControlConfig', 'PodSecurity')] };
  return {
    targets: listOf(plain).map((plugin) =>
      entryTarget(
        plugin,
        'KubeAdmissionControlConfig',
        { configuration: plainOf(recordOf(plugin)['configuration']) },
        nameOf(plugin),
      ),
    ),
  };
}

function podSubnets({ node, plain, root }: FoundField): RuleOutcome {
  const masks = neededNodeMasks(textsOf(plain), mapAt(root, 'cluster', 'controllerManager', 'extraArgs'));
  return { targets: [target('KubeNetworkConfig', { podSubnets: node, ...masks })] };
}

function component(path: string, kind: string): readonly MigrationRule[] {
  return [
    moveRule('1.14', `${path}.image`, kind, 'image'),
    moveRule('1.14', `${path}.env`, kind, 'env'),
    moveRule('1.14', `${path}.resources`, kind, 'resources'),
    noticeRule(
      '1.14',
      `${path}.extraVolumes`,
      `is not migrated: Talos 1.14 has no equivalent, and refuses ${path} beside a ${kind}`,
    ),
  ];
}

function discovery({ plain }: FoundField): RuleOutcome {
  const { enabled, registries } = recordOf(plain);
  const service = recordOf(recordOf(registries)['service']);
  const losses =
    recordOf(recordOf(registries)['kubernetes'])['disabled'] === false
      ? ['the Kubernetes registry is dropped: Talos 1.14 has no equivalent of `registries.kubernetes.disabled: false`']
      : [];
  if (enabled === false || service['disabled'] === true)
    return { targets: [deletion('DiscoveryServiceConfig', 'default')], losses };

  const endpoint = textOf(service['endpoint']);
  const isWritten = endpoint !== '' || enabled === true;

  return {
    targets: isWritten
      ? [
          target(
            'DiscoveryServiceConfig',
            { endpoint: endpoint === '' ? 'https://discovery.talos.dev/' : endpoint },
            'default',
          ),
        ]
      : [],
    losses,
  };
}

/** Uses the cluster endpoint as the token issuer, as Talos did before 1.14. */
function serviceAccount(plain: unknown, root: unknown): Target {
  const endpoint = textOf(recordOf(recordOf(recordOf(root)['cluster'])['controlPlane'])['endpoint']);
  const key = { 'issuer.privateKey': pemOf(recordOf(plain)['key']) };
  return target('KubeServiceAccountConfig', endpoint === '' ? key : { ...key, 'issuer.issuerURL': endpoint });
}

function clusterAuthority({ crt, key }: Readonly<Record<string, unknown>>): Target {
  if (textOf(key) === '') return target('KubeAPIServerCAConfig', { acceptedCAs: [pemOf(crt)] });
  return target('KubeAPIServerCAConfig', { 'issuingCA.cert': pemOf(crt), 'issuingCA.key': pemOf(key) });
}

/**
 * Rebuilds the providers that Talos derived from the old fields, with the same order and key names, so that stored Secrets stay readable.
 * `identity` reads Secrets from before encryption was enabled.
 */
function encryption(root: unknown): Target {
  const cluster = recordOf(recordOf(root)['cluster']);
  const provider = (kind: string, name: string): readonly PlainValue[] => {
    const secret = textOf(cluster[`${kind}EncryptionSecret`]);
    return secret === '' ? [] : [{ [kind]: { keys: [{ name, secret }] } }];
  };
  const providers = [...provider('secretbox', 'key2'), ...provider('aescbc', 'key1'), { identity: {} }];

  return target('KubeEtcdEncryptionConfig', { 'config.resources': [{ providers, resources: ['secrets'] }] });
}

/** Flannel is enabled by the presence of its document. */
function cni({ flannel, name, urls }: Readonly<Record<string, unknown>>): readonly Target[] {
  if (name === 'none') return [deletion('KubeFlannelCNIConfig')];
  if (name === 'custom') {
    const manifests = textsOf(urls).map((url, index) =>
      target('KubeExternalManifestConfig', { url }, index === 0 ? 'custom-cni' : `custom-cni-${index + 1}`),
    );
    return [deletion('KubeFlannelCNIConfig'), ...manifests];
  }

  const { extraArgs, kubeNetworkPoliciesEnabled } = recordOf(flannel);
  return [
    target('KubeFlannelCNIConfig', {
      ...(extraArgs === undefined ? {} : { extraArgs: textsOf(extraArgs) }),
      ...(typeof kubeNetworkPoliciesEnabled === 'boolean' ? { kubeNetworkPoliciesEnabled } : {}),
    }),
  ];
}

function authorizer(plain: unknown): Target {
  const { name, type, webhook } = recordOf(plain);
  return target(
    'KubeAuthorizerConfig',
    { type: textOf(type), ...(webhook === undefined ? {} : { webhook: plainOf(webhook) }) },
    textOf(name),
  );
}

/** In 1.14 the generated KubeNodeConfig taints control planes, so allowing workloads means deleting that taint. */
function scheduling({ plain }: FoundField): RuleOutcome {
  // Do not write the taint explicitly: it would also taint workers that use the same patch.
  if (plain !== true) return { targets: [], notices: ['is dropped: control planes are tainted by default'] };
  const taint: PlainValue = { $patch: 'delete' };
  return { targets: [{ kind: 'KubeNodeConfig', fields: [{ path: ['taints', CONTROL_PLANE_TAINT], value: taint }] }] };
}

function externalManifests(urls: readonly string[]): readonly Target[] {
  const names = uniqueManifestNames(urls.map(manifestName));
  return urls.map((url, index) => target('KubeExternalManifestConfig', { url }, names[index]));
}

function inlineManifests(manifests: readonly unknown[]): readonly Target[] {
  const names = uniqueManifestNames(manifests.map(nameOf));
  return manifests.map((manifest, index) =>
    entryTarget(
      manifest,
      'KubeInlineManifestConfig',
      { manifest: textOf(recordOf(manifest)['contents']) },
      names[index] ?? '',
    ),
  );
}

/** Makes names valid for 1.14 and unique, because a later document would override one with the same name. */
function uniqueManifestNames(written: readonly string[]): readonly string[] {
  const taken = new Set<string>();
  return written.map((text, index) => {
    const plain = text.toLowerCase().replaceAll(/[^a-z0-9.]+/g, '-');
    const wanted = plain.replaceAll(/^[-.]+|[-.]+$/g, '').replaceAll(/[-.]*\.[-.]*/g, '.') || `manifest-${index + 1}`;
    let name = wanted;
    for (let count = 2; taken.has(name); count += 1) name = `${wanted}-${count}`;
    taken.add(name);
    return name;
  });
}

/** Names a manifest after its file. GitHub URLs also get the project name, because many projects have an `install.yaml`. */
export function manifestName(url: string): string {
  const path = url.split(/[?#]/)[0] ?? '';
  const project = /^https?:\/\/(?:raw\.githubusercontent|(?:www\.)?github)\.com\/[^/]+\/([^/]+)\/./.exec(path)?.[1];
  const file = (path.split('/').at(-1) ?? '').replace(/\.ya?ml$/, '').replaceAll('.', '-');
  return project === undefined || file.startsWith(project) ? file : `${project}-${file}`;
}

function nameOf(value: unknown): string {
  return textOf(recordOf(value)['name']);
}
