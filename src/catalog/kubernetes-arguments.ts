/**
 * Arguments and feature gates that keep a Kubernetes component from starting: reserved by Talos (the merge policies in
 * `control_plane_static_pod.go` and `kubelet_spec.go`), or removed from Kubernetes (its CHANGELOG files).
 */
import { ARGUMENTS_READ_AT, ARGUMENTS_SINCE, KNOWN_ARGUMENTS } from './kubernetes-known-arguments.ts';
import { nearest, oneTypoAway } from './nearest.ts';
import { isAtLeastMinor, minorOf } from './version.ts';

export type KubernetesComponent = 'kubelet' | 'apiServer' | 'controllerManager' | 'scheduler';

const SERVING_CERT_ARGUMENTS = ['tls-cert-file', 'tls-private-key-file'];

const RESERVED_BY_TALOS: Readonly<Record<KubernetesComponent, readonly string[]>> = {
  kubelet: [
    'bootstrap-kubeconfig',
    'kubeconfig',
    'container-runtime',
    'container-runtime-endpoint',
    'config',
    'cert-dir',
  ],
  apiServer: [
    'etcd-servers',
    'client-ca-file',
    'requestheader-client-ca-file',
    'proxy-client-cert-file',
    'proxy-client-key-file',
    'encryption-provider-config',
    'etcd-cafile',
    'etcd-certfile',
    'etcd-keyfile',
    'kubelet-client-certificate',
    'kubelet-client-key',
    'service-account-key-file',
    'service-account-signing-key-file',
    'authorization-config',
    ...SERVING_CERT_ARGUMENTS,
  ],
  controllerManager: [
    'cluster-signing-cert-file',
    'cluster-signing-key-file',
    'authentication-kubeconfig',
    'authorization-kubeconfig',
    'root-ca-file',
    'service-account-private-key-file',
  ],
  scheduler: ['kubeconfig', 'authentication-kubeconfig', 'authorization-kubeconfig', 'config'],
};

/** Talos 1.14 reserves these as well (`control_plane_final.go`). */
const RESERVED_FROM_1_14: Readonly<Partial<Record<KubernetesComponent, readonly string[]>>> = {
  apiServer: ['tls-min-version'],
};

/** Keyed by the Kubernetes minor that removed the arguments. */
export const REMOVED_ARGUMENTS: Readonly<Record<KubernetesComponent, Readonly<Record<string, readonly string[]>>>> = {
  kubelet: {
    '1.31': ['keep-terminated-pod-volumes', 'iptables-masquerade-bit', 'iptables-drop-bit'],
    '1.34': ['cloud-config', 'register-schedulable'],
    '1.35': ['pod-infra-container-image'],
    '1.37': [
      'application-metrics-count-limit',
      'boot-id-file',
      'container-hints',
      'containerd',
      'containerd-namespace',
      'enable-load-reader',
      'event-storage-age-limit',
      'event-storage-event-limit',
      'global-housekeeping-interval',
      'log-cadvisor-usage',
      'machine-id-file',
      'storage-driver-user',
      'storage-driver-password',
      'storage-driver-host',
      'storage-driver-db',
      'storage-driver-table',
      'storage-driver-secure',
      'storage-driver-buffer-duration',
    ],
  },
  apiServer: { '1.31': ['cloud-provider-gce-l7lb-src-cidrs'], '1.33': ['cloud-config', 'cloud-provider'] },
  controllerManager: {
    '1.31': [
      'volume-host-cidr-denylist',
      'volume-host-allow-local-loopback',
      'horizontal-pod-autoscaler-upscale-delay',
      'horizontal-pod-autoscaler-downscale-delay',
    ],
    '1.37': ['concurrent-service-syncs'],
  },
  scheduler: {},
};

/**
 * Feature gates removed in each minor, from Kubernetes' `versioned_feature_list.yaml` (until 1.31 `pkg/features/kube_features.go`). Talos'
 * upgrade checks list only some of them.
 */
export const REMOVED_GATES: Readonly<Record<string, string>> = {
  '1.30':
    'APISelfSubjectReview CSIMigrationAzureFile ExpandedDNSConfig ExperimentalHostUserNamespaceDefaultingGate IPTablesOwnershipCleanup KubeletPodResources KubeletPodResourcesGetAllocatable LegacyServiceAccountTokenTracking MinimizeIPTablesRestore ProxyTerminatingEndpoints RemoveSelfLink SecurityContextDeny',
  '1.31':
    'APIPriorityAndFairness CSIMigrationRBD CSINodeExpandSecret ConsistentHTTPGetHandlers CustomResourceValidationExpressions DefaultHostNetworkHostPortsInPodTemplates InTreePluginAWSUnregister InTreePluginAzureDiskUnregister InTreePluginAzureFileUnregister InTreePluginGCEUnregister InTreePluginOpenStackUnregister InTreePluginRBDUnregister InTreePluginvSphereUnregister JobReadyPods ReadWriteOncePod ServiceNodePortStaticSubrange SkipReadOnlyValidationGCE',
  '1.32':
    'CloudDualStackNodeIPs DRAControlPlaneController HPAContainerMetrics KMSv2 KMSv2KDF LegacyServiceAccountTokenCleanUp MinDomainsInPodTopologySpread NewVolumeManagerReconstruction NodeOutOfServiceVolumeDetach PodHostIPs ServerSideApply ServerSideFieldValidation StableLoadBalancerNodeSet ValidatingAdmissionPolicy ZeroLimitedNominalConcurrencyShares',
  '1.33':
    'APIListChunking AdmissionWebhookMatchConditions AggregatedDiscoveryEndpoint AppArmor AppArmorFields CPUManager DisableCloudProviders DisableKubeletCloudCredentialProviders EfficientWatchResumption JobPodFailurePolicy KubeProxyDrainingTerminatingNodes PDBUnhealthyPodEvictionPolicy PersistentVolumeLastPhaseTransitionTime RemainingItemCount VolumeCapacityPriority WatchBookmark',
  '1.34':
    'DevicePluginCDIDevices ElasticIndexedJob LegacySidecarContainers PodDisruptionConditions StatefulSetStartOrdinal',
  '1.35':
    'AllowServiceLBStatusOnNonLB ComponentSLIs CronJobsScheduledAnnotation LoadBalancerIPMode PodIndexLabel ProbeHostPodSecurityStandards SizeMemoryBackedVolumes StatefulSetAutoDeletePVC StrictCostEnforcementForVAP StrictCostEnforcementForWebhooks UserNamespacesPodSecurityStandards',
  '1.36':
    'CSIMigrationPortworx HonorPVReclaimPolicy InPlacePodVerticalScalingAllocatedStatus InTreePluginPortworxUnregister MemoryManager ServiceTrafficDistribution StructuredAuthorizationConfiguration TopologyAwareHints WatchFromStorageWithoutResourceVersion',
  '1.37':
    'APIServerTracing AnonymousAuthConfigurableEndpoints AnyVolumeDataSource AuthorizeNodeWithSelectors AuthorizeWithSelectors BtreeWatchCache ConsistentListFromCache GangScheduling JobBackoffLimitPerIndex JobPodReplacementPolicy JobSuccessPolicy LogarithmicScaleDown OrderedNamespaceDeletion PodLifecycleSleepAction PodLifecycleSleepActionAllowZero PreventStaticPodAPIReferences RelaxedDNSSearchValidation ResilientWatchCacheInitialization RetryGenerateName SchedulerQueueingHints SidecarContainers StreamingCollectionEncodingToJSON StreamingCollectionEncodingToProtobuf StructuredAuthenticationConfiguration WorkloadAwarePreemption',
  '1.38':
    'AggregatedDiscoveryRemoveBetaType AllowOverwriteTerminationGracePeriodSeconds CRDValidationRatcheting CustomResourceFieldSelectors DisableAllocatorDualWrite DynamicResourceAllocation ExecProbeTimeout InPlacePodVerticalScaling JobManagedBy KubeletTracing MatchLabelKeysInPodAffinity MultiCIDRServiceAllocator NFTablesProxyMode NodeSwap PodGroupPreemptionPolicy PodSchedulingReadiness PreferSameTrafficDistribution RecoverVolumeExpansionFailure RecursiveReadOnlyMounts RelaxedEnvironmentVariableValidation SeparateTaintEvictionController ServiceAccountTokenJTI ServiceAccountTokenNodeBinding ServiceAccountTokenNodeBindingValidation ServiceAccountTokenPodNodeInfo SupplementalGroupsPolicy SystemdWatchdog WinDSR WinOverlay WindowsHostNetwork',
};

export interface ArgumentProblem {
  readonly why: string;
  /** False if Kubernetes is newer than the catalogue and may have added the argument. */
  readonly isCertain: boolean;
  /** An earlier Kubernetes version accepted the argument. */
  readonly isRemoval?: true;
}

/** Explains why the argument keeps the component from starting. Undefined if no problem is known. */
export function argumentProblem(
  component: KubernetesComponent,
  argument: string,
  kubernetes: string,
  talos?: string,
): ArgumentProblem | undefined {
  const certain = (why: string): ArgumentProblem => ({ why, isCertain: true });
  if (argument.startsWith('-')) return certain('write the name without dashes: Talos adds them');
  if (RESERVED_BY_TALOS[component].includes(argument)) return certain('Talos manages it and rejects overrides');
  if (talos !== undefined && isAtLeastMinor(talos, '1.14') && RESERVED_FROM_1_14[component]?.includes(argument))
    return certain('Talos 1.14 and later manage it and reject overrides');

  // The components read an underscore as a dash.
  const name = argument.replaceAll('_', '-');
  const gone = Object.entries(REMOVED_ARGUMENTS[component]).find(([, names]) => names.includes(name));
  if (gone !== undefined)
    return isAtLeastMinor(kubernetes, gone[0])
      ? { ...certain(`Kubernetes ${gone[0]} and later do not know it`), isRemoval: true }
      : undefined;

  return unknownArgument(component, name, kubernetes);
}

function unknownArgument(
  component: KubernetesComponent,
  argument: string,
  kubernetes: string,
): ArgumentProblem | undefined {
  const known = KNOWN_ARGUMENTS[component];
  if (known.has(argument)) {
    const since = ARGUMENTS_SINCE.get(`${component}:${argument}`) ?? ARGUMENTS_SINCE.get(argument);
    return since === undefined || isAtLeastMinor(kubernetes, since)
      ? undefined
      : { why: `Kubernetes ${minorOf(kubernetes)} does not know it yet`, isCertain: true };
  }

  const isRead = minorOf(kubernetes) === ARGUMENTS_READ_AT || !isAtLeastMinor(kubernetes, ARGUMENTS_READ_AT);
  const close = isRead ? nearest(argument, known) : oneTypoAway(argument, known);
  if (!isRead && close === undefined) return undefined;

  return {
    why: `no such argument exists${close === undefined ? '' : `; the closest is \`${close}\``}`,
    isCertain: isRead,
  };
}

/** The Kubernetes minor that removed this feature gate, or undefined if `kubernetes` still has it. */
export function gateRemovedIn(gate: string, kubernetes: string): string | undefined {
  return Object.entries(REMOVED_GATES).find(
    ([minor, names]) => names.split(' ').includes(gate) && isAtLeastMinor(kubernetes, minor),
  )?.[0];
}
