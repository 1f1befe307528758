/** The simulated behaviours for applying settings, and the evidence for each. */

export const SETTING_BEHAVIOURS = [
  {
    name: 'settings-in-resources',
    what: 'Operators, certificate names, KubePrism, discovery, KubeSpan, mirrors, kernel log destinations and the configs of extension services each have a resource that follows the config.',
    mark: 'read in source',
    source: 'siderolabs/talos pkg/machinery/resources; most are in recording 09',
  },
  {
    name: 'remembered-settings',
    what: "Until the next boot, a card keeps its last MTU, a module stays loaded, and a sysfs value with choices cannot be taken back. The kubelet counts huge pages when it starts, and sets its taints when it registers. A DNS pod keeps asking the host's resolver.",
    mark: 'read in source',
    source:
      'siderolabs/talos v1.14.1 controllers: network/link_spec.go, network/etcfile.go, runtime/kernel_module_spec.go, runtime/kernel_param_spec.go',
  },
  {
    name: 'no-permanent-mac',
    what: 'A card without a permanent address has an empty `permanentAddr`, so a selector for that address does not match it.',
    mark: 'read in source',
    source: 'siderolabs/talos v1.14.1 controllers/network/link_status.go',
  },
  {
    name: 'nvidia-without-runtime',
    what: 'From 1.15 on, a node has no runtime `nvidia` and no `ext-nvidia-cdi-gen`. It offers a GPU only if the ClusterPolicy installs the toolkit through NRI, and `cri` fails with nvidia as its default runtime.',
    mark: 'read in source',
    source: 'siderolabs/extensions v1.15.0 nvidia-gpu/nvidia-container-toolkit',
  },
  {
    name: 'tpm-lock',
    what: 'From 1.14.9 on, `cri` waits at boot until no volume with a TPM key is pending.',
    mark: 'read in source',
    source: 'siderolabs/talos v1.14.9 controllers/hardware/pcr_status.go, system/services/cri.go',
  },
  {
    name: 'selinux-upgrade',
    what: 'With the kernel argument `enforcing=1`, Talos 1.15 refuses an upgrade from any image store but the one in memory.',
    mark: 'read in source',
    source: 'siderolabs/talos v1.15.0 internal/app/lifecycle/lifecycle.go',
  },
  {
    name: 'cri-and-kubelet-race',
    what: 'From 1.14 on, a changed registry login or CRI document restarts `cri`. A kubelet that restarts meanwhile is Failed until the next boot. A real node loses this race only sometimes.',
    mark: 'read in source',
    source:
      'siderolabs/talos v1.14.1 controllers/cri/service.go, controllers/k8s/kubelet_service.go, system/runner/containerd',
  },
  {
    name: 'kubelet-reservations',
    what: 'A kubelet that is to reserve more memory or processors than the machine has passes its health check, and then exits. The five seconds in between are a guess.',
    mark: 'read in source',
    source: 'kubernetes/kubernetes pkg/kubelet/cm, validateNodeAllocatable',
  },
  {
    name: 'link-selectors',
    what: 'A `deviceSelector` applies to every card that it matches. An alias that matches several cards is skipped, unless its name has `%d`. Only cards are selected, although in Talos a `deviceSelector` can match a virtual link too.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/network (device_config.go, link_alias_config.go)',
  },
  {
    name: 'etcd-on-overlay',
    what: 'etcd uses an address of KubeSpan or of a tailnet only if `advertisedSubnets` selects it. Its peers always reach that address.',
    mark: 'assumed',
    source: 'public configs that run etcd on such a network',
  },
  {
    name: 'kubespan-peers',
    what: 'A KubeSpan peer is up if it answers and one side offers an endpoint. Without an endpoint its state is unknown, not down. Firewalls and NAT are not simulated.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/adapters/kubespan/peer_status.go',
  },
  {
    name: 'kubelet-restarts-api-server',
    what: "Changing the kubelet's minor version restarts the node's API server.",
    mark: 'assumed',
    source: 'seen on Talos 1.14.1 from Kubernetes 1.33 to 1.34; assumed for other minors',
  },
  {
    name: 'later-patch-validates',
    what: "A patch release after Ichor's tables refuses what their release refuses, except in a document with settings that they do not know.",
    mark: 'assumed',
    source: 'such a release was not run',
  },
  {
    name: 'stored-config-unknown',
    what: 'After a rollback, the older Talos cannot load a stored config that has a document or key it does not know, or that fails its validation. Only 1.14 and later check the Kubernetes versions there. The machine then hangs during boot, without an API.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/config/acquire.go (loadFromDisk)',
  },
] as const;
