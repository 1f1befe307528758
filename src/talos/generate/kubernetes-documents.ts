/** The Kubernetes documents that Talos 1.14 split out of v1alpha1. */
import {
  checksApiServerReadiness,
  excludesControlPlanesFromLoadBalancers,
  hasKubernetesDocuments,
} from '../contract.ts';
import { hasBackport } from '../documents/patch-releases.ts';
import type { PlainObject } from '../documents-text.ts';
import { componentImage, kubeletImage } from './images.ts';
import type { Generation } from './input.ts';
import { when } from './input.ts';
import { writesEtcdDocuments } from './legacy-cluster.ts';
import { document } from './machine-documents.ts';
import {
  ANONYMOUS_HEALTH_CHECKS,
  AUDIT_POLICY,
  CONTROL_PLANE_LABEL,
  NO_LOAD_BALANCER_LABEL,
  POD_SECURITY,
} from './policies.ts';
import { currentEncryptionKey, encryptionKeysOf } from '../secrets-bundle.ts';

export function kubernetesDocuments(generation: Generation): readonly PlainObject[] {
  if (!hasKubernetesDocuments(generation.contract) || generation.options.skipKubernetes === true) return [];

  const everywhere = nodeDocuments(generation);
  if (generation.type === 'worker') return everywhere;

  return [
    ...everywhere,
    ...policyDocuments(generation),
    ...componentDocuments(generation),
    ...etcdDocuments(generation),
  ];
}

function nodeDocuments(generation: Generation): readonly PlainObject[] {
  const port = generation.options.kubePrismPort ?? 7445;
  const readiness = when(checksApiServerReadiness(generation.contract), { readinessCheck: true });

  return [
    document('KubeClusterConfig', { clusterName: generation.clusterName, endpoint: generation.endpoint }),
    document('KubeNodeConfig', nodeFields(generation)),
    document('KubeletConfig', {
      image: kubeletImage(generation),
      config: {},
      defaultRuntimeSeccompProfileEnabled: true,
    }),
    document('KubeNetworkConfig', {
      dnsDomain: generation.dnsDomain,
      podSubnets: generation.podSubnets,
      serviceSubnets: generation.serviceSubnets,
    }),
    document('KubeAPIServerCAConfig', clusterAuthority(generation)),
    ...(port > 0 ? [document('KubePrismConfig', { port, ...readiness })] : []),
  ];
}

function nodeFields({ contract, options, type }: Generation): PlainObject {
  if (type === 'worker') return { nodeIP: {} };
  return {
    nodeIP: {},
    labels: {
      [CONTROL_PLANE_LABEL]: '',
      ...when(excludesControlPlanesFromLoadBalancers(contract) && options.servesLoadBalancers !== true, {
        [NO_LOAD_BALANCER_LABEL]: '',
      }),
    },
    ...when(options.allowSchedulingOnControlPlanes !== true, { taints: { [CONTROL_PLANE_LABEL]: 'NoSchedule' } }),
  };
}

/** These documents hold plain PEM, whereas v1alpha1 holds base64. */
function clusterAuthority({ bundle, type }: Generation): PlainObject {
  const { crt, key } = bundle.certs.k8s;
  return type === 'worker' ? { acceptedCAs: [pem(crt)] } : { issuingCA: { cert: pem(crt), key: pem(key) } };
}

function policyDocuments({ bundle }: Generation): readonly PlainObject[] {
  const { crt, key } = bundle.certs.k8saggregator;
  return [
    document('KubeAggregatorCAConfig', { issuingCA: { cert: pem(crt), key: pem(key) } }),
    document('KubeAdmissionControlConfig', { name: 'PodSecurity', configuration: POD_SECURITY }),
    document('KubeAuditPolicyConfig', { configuration: AUDIT_POLICY }),
    document('KubeAuthenticationConfig', {
      configuration: { anonymous: ANONYMOUS_HEALTH_CHECKS, jwt: [] },
    }),
    document('KubeAuthorizerConfig', { name: 'node', type: 'Node' }),
    document('KubeAuthorizerConfig', { name: 'rbac', type: 'RBAC' }),
  ];
}

function componentDocuments(generation: Generation): readonly PlainObject[] {
  const { options } = generation;
  const cniUrl = options.cni?.urls?.[0];

  return [
    document('KubeEtcdEncryptionConfig', {
      config: { resources: [{ providers: encryptionProviders(generation), resources: ['secrets'] }] },
    }),
    document('KubeServiceAccountConfig', {
      issuer: { privateKey: pem(generation.bundle.certs.k8sserviceaccount.key), issuerURL: generation.endpoint },
    }),
    document('KubeAPIServerConfig', {
      image: componentImage('kube-apiserver', generation),
      certExtraSANs: generation.apiServerSANs,
      ...when((options.localAPIServerPort ?? 0) !== 0, { apiPort: options.localAPIServerPort }),
    }),
    document('KubeControllerManagerConfig', { image: componentImage('kube-controller-manager', generation) }),
    document('KubeSchedulerConfig', { image: componentImage('kube-scheduler', generation), config: {} }),
    document('KubeProxyConfig', { image: componentImage('kube-proxy', generation), config: {} }),
    ...(cniUrl === undefined ? [document('KubeFlannelCNIConfig', { backendType: 'vxlan', backendPort: 4789 })] : []),
    document('KubeCoreDNSConfig', { enabled: true }),
    ...(cniUrl === undefined ? [] : [document('KubeExternalManifestConfig', { name: 'custom-cni', url: cniUrl })]),
  ];
}

function etcdDocuments(generation: Generation): readonly PlainObject[] {
  if (!writesEtcdDocuments(generation)) return [];

  const { crt, key } = generation.bundle.certs.etcd;
  return [document('EtcdCAConfig', { issuingCA: { cert: pem(crt), key: pem(key) } }), document('EtcdMemberConfig', {})];
}

/**
 * The providers that encrypt Secrets. Before 1.14.6, Talos lists even an AES-CBC key under `secretbox`. A cluster old enough to have that key
 * may still have unencrypted Secrets, which need the `identity` provider.
 */
function encryptionProviders({ bundle, minor, patch, options }: Generation): readonly PlainObject[] {
  const { aescbcencryptionsecret, secretboxencryptionsecret } = bundle.secrets;
  const provider = (kind: string, name: string, secret: string | undefined): readonly PlainObject[] =>
    secret === undefined ? [] : [{ [kind]: { keys: [{ name, secret }] } }];
  const isKept = options.keepsAescbc === true && aescbcencryptionsecret !== undefined;
  const isAescbc = isKept || hasBackport(minor, patch, { '1.14': 6 });

  return [
    ...provider('secretbox', currentEncryptionKey(bundle).name, secretboxencryptionsecret),
    ...provider(isAescbc ? 'aescbc' : 'secretbox', 'key1', aescbcencryptionsecret),
    ...encryptionKeysOf(bundle)
      .slice(1)
      .flatMap((key) => provider(key.provider, key.name, key.secret)),
    ...(isKept ? [{ identity: {} }] : []),
  ];
}

function pem(base64: string): string {
  return Buffer.from(base64, 'base64').toString();
}
