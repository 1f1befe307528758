/** The simulated behaviours of Kubernetes, its kubelets and add-ons, and the evidence for each. */
import type { Behaviour } from '../behaviours.ts';

export const KUBERNETES_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'kubernetes',
    what: 'Nodes register when an API server answers, are Ready once the CNI runs, and Unknown 50 s after their kubelet stopped.',
    mark: 'assumed',
    source: "Kubernetes' documented defaults; no Kubernetes was recorded",
  },
  {
    name: 'kubelet-registers-once',
    what: 'A kubelet registers its Node once after it starts, and never again: after a new etcd, which knows no Node of before, a machine that was kept stays away until its kubelet is started again.',
    mark: 'read in source',
    source:
      'the kubelet that siderolabs/kubelet packs: pkg/kubelet/kubelet_node_status.go (registrationCompleted); kubernetes issues 9085, 71398, 115761; reports of operators',
  },
  {
    name: 'helm',
    what: "Helm installs a stand-in for each chart, keeps revisions with inherited labels, and refuses a pending release and objects without its marks. No hook runs, but Longhorn's removal needs its confirmation flag.",
    mark: 'assumed',
    source: 'a simplification; the same suite of add-on tests runs with Helm 3 and 4 against kube-apiserver',
  },
  {
    name: 'services-and-admission',
    what: "A Service's endpoints are its running pods, and an APIService is available if its Service exists. No webhook is called, every access review is allowed, and no Job expires. The doctor's probe fails only without kube-proxy or CoreDNS.",
    mark: 'assumed',
    source: "a simplification; the doctor's rules for these are tested against kube-apiserver",
  },
  {
    name: 'object-size',
    what: 'A Secret or ConfigMap with more than 1 MiB of data is refused.',
    mark: 'recorded',
    source: 'kube-apiserver 1.34.3 gives the same answer for a Secret in the contract suite of the store',
  },
  {
    name: 'node-deletion',
    what: 'A Node can be deleted. After a reboot, the first status from the kubelet updates its version and boot id.',
    mark: 'assumed',
    source: 'by what a Node of a real cluster shows after a reboot; not compared with a recording',
  },
  {
    name: 'kubelet-certificate',
    what: "The kubelet's client certificate lies on EPHEMERAL and outlives reboots and control planes; its rotation is left out.",
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/k8s/kubelet_service.go; client-go util/certificate',
  },
  {
    name: 'static-pods',
    what: 'kube-apiserver, controller manager and scheduler start once etcd is healthy on the node. Their `config-version` is the version of the resource that they were made of.',
    mark: 'read in source',
    source: 'siderolabs/talos k8s/control_plane_static_pod.go',
  },
  {
    name: 'manifests',
    what: 'Talos makes flannel, kube-proxy, CoreDNS and the objects of inline manifests where they are not there, and never changes or removes them; from 1.13 on an inventory keeps it from making them a second time. Their service accounts and roles are left out. No device plugin offers anything.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/k8s/manifest_apply.go',
  },
  {
    name: 'workloads',
    what: 'Deployments and StatefulSets have pods that are placed by readiness, cordon, taints, node selector, local volumes and requests, stay there, and stop within their grace period. DaemonSets have one on every node that they select and whose taints they tolerate; affinity is not looked at. What is in them is not run, and all are Ready as soon as their node is.',
    mark: 'assumed',
    source: 'a simplification of kube-controller-manager, kube-scheduler and the kubelet',
  },
  {
    name: 'evictions',
    what: 'An eviction is refused by PodDisruptionBudgets as kube-apiserver does it: 429 with what the budget needs, 500 for two budgets, pods that are not ready by `unhealthyPodEvictionPolicy`. A budget has its status at once, where the real controller needs a moment.',
    mark: 'read in source',
    source:
      'kubernetes/kubernetes pkg/registry/core/pod/storage/eviction.go, pkg/controller/disruption; passes the same contract suite as kube-apiserver and kube-controller-manager 1.34',
  },
  {
    name: 'operator-budgets',
    what: "On a cordoned node, the budget of Longhorn's instance manager goes once no pod with a claim and no last healthy replica is left there. The budget of a CloudNativePG primary stops holding its pod when a standby is ready on an open node; the roles are not swapped.",
    mark: 'read in source',
    source:
      'longhorn/longhorn-manager controller/instance_manager_controller.go; cloudnative-pg/cloudnative-pg internal/controller/replicas.go',
  },
  {
    name: 'single-pods',
    what: 'A standalone pod runs once its node is Ready. With restartPolicy Never, it succeeds after a few seconds.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'disk-pressure',
    what: 'A node has DiskPressure, its taint and its events when images leave less than 15 % of EPHEMERAL free; unused ones are cleared in time only where the kubelet was told a threshold below that. An image is there twice while it is pulled. What a node has there by itself, and how often it starts to pull again, is assumed.',
    mark: 'read in source',
    source:
      'kubernetes/kubernetes pkg/kubelet: eviction/eviction_manager.go, images/image_gc_manager.go; the defaults of KubeletConfiguration; reports of operators',
  },
  {
    name: 'longhorn',
    what: 'Where its manager was put into the cluster, Longhorn has its own nodes: pressure on a node makes it and all its disks not Ready. Its driver makes the StorageClass, and its uninstall job fails without the setting that confirms it.',
    mark: 'read in source',
    source: 'longhorn/longhorn-manager controller/node_controller.go, app/driver.go, app/uninstall.go',
  },
  {
    name: 'kubernetes-api',
    what: 'Reads and writes of a few kinds, as kubectl and GitOps tools do them; of Nodes only labels, annotations, taints and the cordon. A POST of what is there and a write for another version are conflicts. Server-side apply keeps who owns which field. Nothing is validated. No watches, no tables.',
    mark: 'assumed',
    source: 'a simplification; its writes pass the same contract suite as kube-apiserver 1.34',
  },
  {
    name: 'kubernetes-lists',
    what: 'Lists come in pages by `limit` and `continue`, and answers above 128 KiB in gzip. Right after a custom kind is established, a list that needs the cache gets 429 with Retry-After. A token lasts five minutes. Later pages show the present, not the moment of the first.',
    mark: 'read in source',
    source:
      'kubernetes/apiserver pkg/storage/cacher, pkg/endpoints/handlers/responsewriters; passes the same contract suite as kube-apiserver 1.34. The times are assumed',
  },
  {
    name: 'kube-vip',
    what: 'Where a DaemonSet says so, a control plane whose API server runs has the shared address: another one after 2 s when the pod is deleted, after 15 s when the owner or its API server fails. Talos takes it for the address of the node where the config does not leave it out.',
    mark: 'read in source',
    source:
      'kube-vip/kube-vip pkg/cluster/clusterLeaderElection.go, pkg/election; siderolabs/talos k8s/nodeip_config.go, network/node_address.go. That its pod takes 5 s to start is assumed',
  },
  {
    name: 'jobs-and-claims',
    what: 'Jobs and run-once pods succeed after 5 s without running any code. A pod waits for a device that no plugin offers, for a claim whose StorageClass does not exist, and on a node without the plugin of Longhorn or Proxmox that mounts it.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'gitops',
    what: 'Argo CD and Flux report their objects as synced after 30 s; nothing is read from Git.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'flux-failures',
    what: 'Flux cannot fetch from a host below `.invalid`, nor by SSH without key and known hosts. It then calls no generation observed, stays Reconciling, and gives the reason only in Ready of the GitRepository.',
    mark: 'read in source',
    source: 'fluxcd/source-controller internal/reconcile/reconcile.go; fluxcd/pkg git/options.go',
  },
  {
    name: 'calico-defaults',
    what: 'Calico’s operator fills defaults into the IP pools of its Installation, and owns that list afterwards.',
    mark: 'read in source',
    source: 'tigera/operator pkg/controller/ippool/defaults.go',
  },
  {
    name: 'pod-logs',
    what: 'A kubelet with `rotate-server-certificates` serves no logs until an approver and the pod network run. Talos reads the same log below /var/log/pods.',
    mark: 'assumed',
    source: 'siderolabs/talos issue 6736; reports of operators; the log format of the CRI',
  },
  {
    name: 'stand-ins',
    what: 'Manifests and saved Secrets on this computer are applied, encrypted Secrets with sample values. Charts and manifests at an address are replaced by a few workloads of the same names and placement. Every APIService is Available.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
];
