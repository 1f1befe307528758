/**
 * Validates the kubelet's `extraConfig`. Talos decodes it strictly (`prepareExtraConfig` in `KubeletSpecController`), so an unknown key or a
 * wrong type keeps the kubelet from starting. The valid keys depend on the Talos minor, not on the Kubernetes version.
 */
import { isRecord } from '../base/record.ts';
import { nearest } from './nearest.ts';
import { isAtLeastMinor } from './version.ts';
import { isNewerThanCatalogue } from './versions.ts';

type Type =
  | 'true or false'
  | 'text'
  | 'a number'
  | 'a duration such as 30s'
  | 'a map of strings'
  | 'a map of booleans'
  | 'a list of strings';

const KEYS: readonly (readonly [Type, string])[] = [
  [
    'true or false',
    `
    cgroupsPerQOS cpuCFSQuota enableContentionProfiling enableControllerAttachDetach enableDebugFlagsHandler enableDebuggingHandlers
    enableProfilingHandler enableServer enableSystemLogHandler enableSystemLogQuery failCgroupV1 failSwapOn kernelMemcgNotification
    localStorageCapacityIsolation makeIPTablesUtilChains mergeDefaultEvictionSettings protectKernelDefaults registerNode rotateCertificates
    runOnce seccompDefault serializeImagePulls serverTLSBootstrap singleProcessOOMKill`,
  ],
  [
    'text',
    `
    address apiVersion cgroupDriver cgroupRoot clientCertificateKeyAlgorithm clusterDomain configMapAndSecretChangeDetectionStrategy
    containerLogMaxSize containerRuntimeEndpoint contentType cpuManagerPolicy hairpinMode healthzBindAddress
    imagePullCredentialsVerificationPolicy imageServiceEndpoint kind kubeReservedCgroup kubeletCgroups memoryManagerPolicy
    memoryReservationPolicy podCIDR podLogsDir providerID reservedSystemCPUs resolvConf serverCertificateKeyAlgorithm
    showHiddenMetricsForVersion staticPodPath staticPodURL systemCgroups systemReservedCgroup tlsCertFile tlsMinVersion tlsPrivateKeyFile
    topologyManagerPolicy topologyManagerScope volumePluginDir`,
  ],
  [
    'a number',
    `
    containerLogMaxFiles containerLogMaxWorkers eventBurst eventRecordQPS evictionMaxPodGracePeriod healthzPort imageGCHighThresholdPercent
    imageGCLowThresholdPercent iptablesDropBit iptablesMasqueradeBit kubeAPIBurst kubeAPIQPS maxOpenFiles maxParallelImagePulls maxPods
    memoryThrottlingFactor nodeLeaseDurationSeconds nodeStatusMaxImages oomScoreAdj podPidsLimit podsPerCore port readOnlyPort registryBurst
    registryPullQPS`,
  ],
  [
    'a duration such as 30s',
    `
    containerLogMonitorInterval cpuCFSQuotaPeriod cpuManagerReconcilePeriod evictionPressureTransitionPeriod fileCheckFrequency
    httpCheckFrequency imageMaximumGCAge imageMinimumGCAge nodeStatusReportFrequency nodeStatusUpdateFrequency runtimeRequestTimeout
    shutdownGracePeriod shutdownGracePeriodCriticalPods streamingConnectionIdleTimeout syncFrequency volumeStatsAggPeriod`,
  ],
  [
    'a map of strings',
    `
    cpuManagerPolicyOptions defaultPodSysctls evictionHard evictionMinimumReclaim evictionSoft evictionSoftGracePeriod kubeReserved
    qosReserved systemReserved topologyManagerPolicyOptions`,
  ],
  ['a map of booleans', 'featureGates'],
  [
    'a list of strings',
    'allowedUnsafeSysctls clusterDNS enforceNodeAllocatable preloadedImagesVerificationAllowlist tlsCipherSuites',
  ],
];

/** Keys with structured values. Only their names are checked. */
const STRUCTURED_KEYS = `
  authentication authorization crashLoopBackOff logging memorySwap registerWithTaints reservedMemory shutdownGracePeriodByPodPriority
  staticPodURLHeader tlsCurvePreferences tracing userNamespaces`;

/** The Talos minor that added each key. All other keys exist in 1.11. */
const SINCE: Readonly<Record<string, string>> = {
  tlsCurvePreferences: '1.13',
  memoryReservationPolicy: '1.13',
  defaultPodSysctls: '1.14',
  clientCertificateKeyAlgorithm: '1.15',
  serverCertificateKeyAlgorithm: '1.15',
};

const TYPES = new Map<string, Type | undefined>([
  ...KEYS.flatMap(([type, keys]) => wordsOf(keys).map((key) => [key, type] as const)),
  ...wordsOf(STRUCTURED_KEYS).map((key) => [key, undefined] as const),
]);

/** Explains why this key or value keeps the kubelet from starting. Undefined if no problem is known. */
export function kubeletConfigProblem(key: string, value: unknown, talos: string): string | undefined {
  const since = SINCE[key];
  if (since !== undefined && !isAtLeastMinor(talos, since)) return `it requires Talos ${since} or later`;
  if (!TYPES.has(key)) {
    if (isNewerThanCatalogue(talos)) return undefined;
    const close = nearest(key, TYPES.keys());
    return `the kubelet's configuration has no such key${close === undefined ? '' : `; the closest is \`${close}\``}`;
  }

  const type = TYPES.get(key);
  // An empty value selects the kubelet's default.
  return type === undefined || value === null || matchesType(type, value)
    ? undefined
    : `the value must be ${type}, but is ${previewValue(value)}`;
}

function matchesType(type: Type, value: unknown): boolean {
  switch (type) {
    case 'true or false':
      return typeof value === 'boolean';
    case 'text':
      return typeof value === 'string';
    case 'a number':
      return typeof value === 'number' || typeof value === 'bigint';
    case 'a duration such as 30s':
      return typeof value === 'string' && /^[+-]?(0|(\d+(\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h))+$/.test(value);
    case 'a map of strings':
      return isRecord(value) && Object.values(value).every((one) => typeof one === 'string');
    case 'a map of booleans':
      return isRecord(value) && Object.values(value).every((one) => typeof one === 'boolean');
    case 'a list of strings':
      return Array.isArray(value) && value.every((one) => typeof one === 'string');
  }
}

function previewValue(value: unknown): string {
  const text = JSON.stringify(value, (_key, one: unknown) => (typeof one === 'bigint' ? Number(one) : one));
  return text.length > 60 ? `${text.slice(0, 60)}…` : text;
}

function wordsOf(text: string): readonly string[] {
  return text.trim().split(/\s+/);
}
