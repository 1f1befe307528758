/** The settings of the cluster as a whole, of etcd, and of the three control plane components. */
import {
  KUBERNETES,
  LIVE,
  NEVER_RANGE,
  REBOOT,
  restart,
  RESTARTS_API_SERVER,
  RESTARTS_CLIENTS,
  RESTARTS_COMPONENTS,
  RESTARTS_MANAGER,
  RESTARTS_SCHEDULER,
} from '../effect.ts';
import type { Row } from '../row.ts';
import { anyOf, fieldsBelow, matchSettings, type SettingMatcher } from '../setting.ts';

export const TALOS_API_ACCESS = matchSettings('machine.features.kubernetesTalosAPIAccess', 'KubeTalosAPIAccessConfig');
export const ENDPOINT = matchSettings('cluster.controlPlane.endpoint', 'KubeClusterConfig.endpoint');
export const POD_SUBNETS = matchSettings('cluster.network.podSubnets', 'KubeNetworkConfig.podSubnets');
export const SERVICE_SUBNETS = matchSettings('cluster.network.serviceSubnets', 'KubeNetworkConfig.serviceSubnets');
export const DNS_DOMAIN = matchSettings('cluster.network.dnsDomain', 'KubeNetworkConfig.dnsDomain');
export const MACHINE_CERTIFICATE_NAMES = matchSettings('machine.certSANs');
export const API_CERTIFICATE_NAMES = matchSettings('cluster.apiServer.certSANs', 'KubeAPIServerConfig.certExtraSANs');

export const CERTIFICATE_NAMES = anyOf(MACHINE_CERTIFICATE_NAMES, API_CERTIFICATE_NAMES);

const API_SERVER_PROGRAM = matchSettings('cluster.apiServer', 'KubeAPIServerConfig');
const MANAGER_PROGRAM = matchSettings('cluster.controllerManager', 'KubeControllerManagerConfig');
const SCHEDULER_PROGRAM = matchSettings('cluster.scheduler', 'KubeSchedulerConfig');
const PROGRAMS = anyOf(API_SERVER_PROGRAM, MANAGER_PROGRAM, SCHEDULER_PROGRAM);

export const API_SERVER = anyOf(
  API_SERVER_PROGRAM,
  matchSettings(
    'KubeAdmissionControlConfig',
    'KubeAuditPolicyConfig',
    'KubeAuthenticationConfig',
    'KubeAuthenticationWebhookConfig',
    'KubeAuthorizerConfig',
  ),
);
export const CONTROLLER_MANAGER = anyOf(MANAGER_PROGRAM, matchSettings('machine.controlPlane.controllerManager'));
export const SCHEDULER = anyOf(SCHEDULER_PROGRAM, matchSettings('machine.controlPlane.scheduler'));
export const CONTROL_PLANE_IMAGES = fieldsBelow(PROGRAMS, 'image');
export const API_SERVER_ARGUMENTS = fieldsBelow(API_SERVER_PROGRAM, 'extraArgs');

export const AUDIT_RULES = matchSettings(
  'cluster.apiServer.auditPolicy.rules',
  'KubeAuditPolicyConfig.configuration.rules',
);
/** The issuers whose tokens the API server accepts from users. */
export const TOKEN_ISSUERS = matchSettings('KubeAuthenticationConfig.configuration.jwt');

/** The API server's arguments with these names. */
export function apiServerArguments(...names: readonly string[]): SettingMatcher {
  return fieldsBelow(API_SERVER_ARGUMENTS, ...names);
}

/** Ichor compares etcd's settings as fields of the old form, whichever form the node has. */
export const ETCD = matchSettings('cluster.etcd');
export const ETCD_IMAGE = fieldsBelow(ETCD, 'image');
export const ETCD_ARGUMENTS = fieldsBelow(ETCD, 'extraArgs');
export const ETCD_ADVERTISED_SUBNETS = fieldsBelow(ETCD, 'advertisedSubnets');
export const ETCD_SUBNETS = fieldsBelow(ETCD, 'advertisedSubnets', 'listenSubnets');

/** What only a control plane reads. A worker stores these settings, and nothing on it changes. */
export const OF_CONTROL_PLANE = anyOf(API_SERVER, CONTROLLER_MANAGER, SCHEDULER, ETCD);

export const CONTROL_PLANE_ROWS: readonly Row[] = [
  {
    setting: matchSettings('cluster.clusterName', 'KubeClusterConfig'),
    effect: RESTARTS_COMPONENTS,
    readBack: 'clusterName',
    visibility: 'public',
  },
  {
    setting: matchSettings('cluster.controlPlane', 'KubeClusterConfig.endpoint', 'KubeAPIServerConfig.apiPort'),
    effect: RESTARTS_CLIENTS,
    visibility: 'public',
  },
  { setting: ENDPOINT, readBack: 'endpoint' },
  {
    setting: matchSettings('machine.features.kubePrism', 'KubePrismConfig'),
    effect: RESTARTS_CLIENTS,
    readBack: 'kubePrism',
    visibility: 'public',
  },
  // The components keep their address, and only KubePrism's own health check changes.
  { setting: matchSettings('KubePrismConfig.readinessCheck'), effect: LIVE },
  { setting: matchSettings('cluster.network', 'KubeNetworkConfig'), effect: NEVER_RANGE, visibility: 'public' },
  { setting: anyOf(POD_SUBNETS, SERVICE_SUBNETS), readBack: 'ranges' },
  { setting: DNS_DOMAIN, readBack: 'domain' },
  {
    setting: matchSettings('cluster.discovery', 'DiscoveryServiceConfig'),
    effect: LIVE,
    readBack: 'discovery',
    visibility: 'public',
  },
  { setting: MACHINE_CERTIFICATE_NAMES, effect: LIVE, visibility: 'public' },
  { setting: CERTIFICATE_NAMES, readBack: 'certificateNames' },
  {
    setting: TALOS_API_ACCESS,
    effect: LIVE,
    visibility: 'public',
  },
  { setting: matchSettings('cluster.adminKubeconfig'), effect: LIVE, visibility: 'public' },
  {
    setting: matchSettings('cluster.externalCloudProvider'),
    effect: restart('kubelet', 'kube-apiserver', 'kube-controller-manager'),
    visibility: 'public',
  },

  { setting: matchSettings('machine.controlPlane'), effect: RESTARTS_COMPONENTS, visibility: 'public' },
  { setting: API_SERVER, effect: RESTARTS_API_SERVER, visibility: 'public' },
  {
    setting: matchSettings('KubeAuthenticationWebhookConfig.kubeconfig', 'KubeAuthorizerConfig.kubeconfig'),
    visibility: 'secret',
  },
  { setting: CONTROLLER_MANAGER, effect: RESTARTS_MANAGER, visibility: 'public' },
  { setting: SCHEDULER, effect: RESTARTS_SCHEDULER, visibility: 'public' },
  { setting: CONTROL_PLANE_IMAGES, effect: KUBERNETES },
  { setting: fieldsBelow(PROGRAMS, 'env'), visibility: 'text' },
  // An extender's TLS config may hold its key.
  { setting: fieldsBelow(SCHEDULER_PROGRAM, 'config.extenders'), visibility: 'text' },

  // Before 1.15, etcd reads its settings only at boot. Later versions restart it at once, whatever the other members do (etcd/service.go).
  // New subnets still come with a reboot, since a member that moves must be in step with its peers and the kubelet.
  { setting: ETCD, effect: REBOOT, visibility: 'public' },
  { setting: anyOf(ETCD_ARGUMENTS, ETCD_IMAGE), effect: { before: REBOOT, since: '1.15', after: restart('etcd') } },
];
