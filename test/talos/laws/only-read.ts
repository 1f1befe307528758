/** The rows of the table of settings that promise no reboot, and that no sample tries. Their effect was only read in Talos' source. */

export const ONLY_READ: readonly string[] = `
  BGPInstanceConfig BondConfig CPUScalingConfig CRIBaseRuntimeSpecConfig ContainerConfig ContentLibraryConfig DHCPv4Config
  DHCPv6Config DiscoveryServiceConfig DiskSMARTConfig DummyLinkConfig EventSinkConfig ExtensionServiceConfig FilesystemScrubConfig
  FilesystemTrimConfig HCloudVIPConfig HTTPProbeConfig ImageCacheConfig ImageVerificationConfig InlineDataVolumeConfig
  KernelModuleConfig KubeAPIServerCAConfig.acceptedCAs KubeAPIServerConfig.apiPort KubeAuthenticationWebhookConfig
  KubeAuthorizerConfig KubeClusterConfig KubeClusterConfig.endpoint KubeCredentialProviderConfig KubePrismConfig
  KubePrismConfig.readinessCheck KubeServiceAccountConfig.accepted KubeServiceAccountConfig.issuer.issuerURL KubeSpanConfig
  KubeSpanEndpointsConfig KubeStaticPodConfig KubeTalosAPIAccessConfig Layer2VIPConfig LinkAliasConfig MacVLANConfig
  NetworkDefaultActionConfig NetworkLinkIngressConfig OOMConfig PCIDriverRebindConfig RoutingRuleConfig SeccompProfileConfig
  SecurityProfileConfig.ignoreCtrlAltDelete SideroLinkConfig StaticEndpointsConfig StoragePoolConfig TCPProbeConfig
  UdevRulesConfig VRFConfig VXLANConfig VethConfig VirtualMachineConfig VirtualMachineProfileConfig WatchdogTimerConfig
  WireguardConfig WorkloadResourceConfig WorkloadResourceConfig.taloscontainers WorkloadResourceConfig.virtualMachines ZswapConfig
  cluster.acceptedCAs cluster.adminKubeconfig cluster.allowSchedulingOnControlPlanes cluster.allowSchedulingOnMasters
  cluster.apiServer cluster.clusterName cluster.controlPlane cluster.controllerManager cluster.discovery
  cluster.externalCloudProvider cluster.scheduler debug machine.acceptedCAs machine.baseRuntimeSpecOverrides machine.controlPlane
  machine.controlPlane.controllerManager machine.controlPlane.scheduler machine.features.hostDNS machine.features.imageCache
  machine.features.kubePrism machine.features.nodeAddressSortAlgorithm machine.kubelet machine.logging machine.network
  machine.nodeAnnotations machine.nodeLabels machine.nodeTaints machine.registries.config.*.auth machine.time
`
  .trim()
  .split(/\s+/);
