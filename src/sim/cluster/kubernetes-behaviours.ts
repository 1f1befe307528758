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
    what: 'A kubelet registers its Node only once per start. A new etcd has none of the old Nodes, so a machine that kept running does not rejoin until its kubelet restarts.',
    mark: 'read in source',
    source:
      'the kubelet that siderolabs/kubelet packages: pkg/kubelet/kubelet_node_status.go (registrationCompleted); kubernetes issues 9085, 71398, 115761; reports of operators',
  },
  {
    name: 'rbac',
    what: 'A user outside system:masters may use discovery, and what the stored roles and bindings allow. Built-in and aggregated ClusterRoles are omitted.',
    mark: 'assumed',
    source: "Kubernetes' documentation of RBAC",
  },
  {
    name: 'helm',
    what: "Helm installs a stand-in for each chart and keeps revisions, which inherit their labels. It refuses to upgrade a pending release, or to adopt objects that lack its ownership metadata. No hook runs, but Longhorn's removal needs its confirmation flag.",
    mark: 'assumed',
    source: 'a simplification; the same suite of add-on tests runs with Helm 3 and 4 against kube-apiserver',
  },
  {
    name: 'volume-backup',
    what: "A pod of volume-backup does its task at once: a folder's mark names its history, each history has its own retention and keeps its last two days, and an unmounted volume fails. The repository has no locks and no damage, no CronJob starts a pod by itself, and local-path provisions nothing.",
    mark: 'assumed',
    source: "a simplification; the same suite runs the feature's script with restic 0.18.1",
  },
  {
    name: 'services-and-admission',
    what: "A Service's endpoints are its running pods, and an APIService is available if its Service exists. No webhook is called, every access review is allowed, and no Job expires. The pod probe fails only without kube-proxy, without CoreDNS at the kubelet's `clusterDNS`, or for pods that are left on flannel.",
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
    source: "based on a real cluster's Node after a reboot; not compared with a recording",
  },
  {
    name: 'kubelet-certificate',
    what: "The kubelet's client certificate is stored on EPHEMERAL, and survives reboots and the replacement of control planes. Its rotation is not simulated.",
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/k8s/kubelet_service.go; client-go util/certificate',
  },
  {
    name: 'static-pods',
    what: 'kube-apiserver, controller manager and scheduler start once etcd is healthy on the node. Their `config-version` is the version of the resource that they were rendered from.',
    mark: 'read in source',
    source: 'siderolabs/talos k8s/control_plane_static_pod.go',
  },
  {
    name: 'refused-static-pods',
    what: 'A kubelet whose reservations leave too little CPU refuses all three static pods; a real one may refuse only some. If it then restarts with a valid config and reaches an API server, it refuses them once more, since the Node still has the old capacity.',
    mark: 'assumed',
    source: 'Talos 1.14.1 with Kubernetes 1.34.3, and all cores in `systemReserved`',
  },
  {
    name: 'manifests',
    what: 'Talos creates flannel, kube-proxy, CoreDNS and the objects of inline manifests if they are missing, and never updates or deletes them. From 1.13 on, an inventory prevents Talos from recreating them. Their service accounts and roles are omitted. No device plugin advertises resources.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/app/machined/pkg/controllers/k8s/manifest_apply.go',
  },
  {
    name: 'flannel-stays',
    what: "A node keeps flannel's files, links and pods until it reboots, even if flannel is deleted. Until then, the test of another CNI fails. A node that boots beside a second CNI gives its pods to that one.",
    mark: 'assumed',
    source: 'derived from cilium/cilium Documentation/installation/k8s-install-migration.rst',
  },
  {
    name: 'workloads',
    what: 'Pods of Deployments and StatefulSets are scheduled by readiness, cordon, taints, node selector, local volumes and requests. They stay on their node, and stop within their grace period. A DaemonSet has a pod on every node that it selects and whose taints it tolerates. Affinity is ignored. No containers run, and every pod is Ready as soon as its node is.',
    mark: 'assumed',
    source: 'a simplification of kube-controller-manager, kube-scheduler and the kubelet',
  },
  {
    name: 'evictions',
    what: "PodDisruptionBudgets block evictions as in kube-apiserver: 429 with the budget's requirement, or 500 if two budgets match. Unready pods follow `unhealthyPodEvictionPolicy`. A budget's status is updated immediately, whereas the real controller takes a moment.",
    mark: 'read in source',
    source:
      'kubernetes/kubernetes pkg/registry/core/pod/storage/eviction.go, pkg/controller/disruption; passes the same contract suite as kube-apiserver and kube-controller-manager 1.34',
  },
  {
    name: 'operator-budgets',
    what: "On a cordoned node, the budget of Longhorn's instance manager is removed once the node has no pod with a claim and no last healthy replica. The budget of a CloudNativePG primary allows eviction once a standby is ready on an uncordoned node. The roles are not swapped.",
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
    what: "A node gets DiskPressure, with its taint and events, when images leave less than 15 % of EPHEMERAL free. Unused images are collected in time only if the kubelet's threshold is below 85 %. An image takes twice its size during a pull. The base disk usage and the rate of pull retries are assumed.",
    mark: 'read in source',
    source:
      'kubernetes/kubernetes pkg/kubelet: eviction/eviction_manager.go, images/image_gc_manager.go; the defaults of KubeletConfiguration; reports of operators',
  },
  {
    name: 'longhorn',
    what: 'Once its manager is installed, Longhorn has its own Node objects, with the disks that the annotation of each Node names. Disk pressure marks such a node and all its disks as not Ready. The driver creates the StorageClass, and the uninstall job fails without the confirmation setting.',
    mark: 'read in source',
    source: 'longhorn/longhorn-manager controller/node_controller.go, app/driver.go, app/uninstall.go',
  },
  {
    name: 'kubernetes-api',
    what: 'The API server reads and writes a few kinds, as kubectl and GitOps tools use them. On Nodes, only labels, annotations, taints and the cordon are writable. Creating an existing object or writing a stale version is a conflict. Server-side apply tracks field ownership. There is no validation, and there are no watches or tables.',
    mark: 'assumed',
    source: 'a simplification; its writes pass the same contract suite as kube-apiserver 1.34',
  },
  {
    name: 'kubernetes-lists',
    what: 'Lists are paginated with `limit` and `continue`, and responses above 128 KiB are gzipped. Right after a custom kind is established, a list that needs the cache gets 429 with Retry-After. A continue token lasts five minutes. Later pages show the current state, not the state at the first page.',
    mark: 'read in source',
    source:
      'kubernetes/apiserver pkg/storage/cacher, pkg/endpoints/handlers/responsewriters; passes the same contract suite as kube-apiserver 1.34. The times are assumed',
  },
  {
    name: 'kube-vip',
    what: "With a kube-vip DaemonSet, one control plane with a running API server holds the VIP. Failover takes 2 s if the pod is deleted, and 15 s if the holder or its API server fails. Talos treats the VIP as the node's address unless the config excludes it.",
    mark: 'read in source',
    source:
      "kube-vip/kube-vip pkg/cluster/clusterLeaderElection.go, pkg/election; siderolabs/talos k8s/nodeip_config.go, network/node_address.go. The pod's 5 s start time is assumed",
  },
  {
    name: 'jobs-and-claims',
    what: "Jobs and run-once pods succeed after 5 s without running any code. A pod waits if no plugin offers its device, if its claim's StorageClass does not exist, or if its node lacks the Longhorn or Proxmox plugin that mounts the claim.",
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
    what: "Flux cannot fetch from a `.invalid` host, or over SSH without a key and known hosts. It then reports no observed generation and stays Reconciling. Only the GitRepository's Ready condition has the reason.",
    mark: 'read in source',
    source: 'fluxcd/source-controller internal/reconcile/reconcile.go; fluxcd/pkg git/options.go',
  },
  {
    name: 'flux-backs-off',
    what: 'After a refused login, Flux doubles its pause from 750 ms to 15 minutes, and reports the old error meanwhile. A reconcile request or a new spec makes it fetch at once; a new Secret does not.',
    mark: 'read in source',
    source: 'fluxcd/pkg runtime/controller/rate_limiter.go',
  },
  {
    name: 'argocd-refreshes',
    what: 'After a refused login, Argo CD tries each Application again every three minutes, or when it is asked to refresh that one.',
    mark: 'assumed',
    source: 'the default interval of its reconciliation',
  },
  {
    name: 'argocd-states',
    what: 'A new Application has no status. A failed sync stays Running while it is retried, at the commit of its first attempt. A degraded Application names no resource. A failed ApplicationSet has the condition ErrorOccurred, and degrades its parent.',
    mark: 'recorded',
    source: 'seen on real Talos 1.14.1 with Argo CD 3.1.9',
  },
  {
    name: 'flux-states',
    what: 'An object that is created suspended gets no conditions. One whose dependency is not ready is Ready=False. A failed and rolled-back HelmRelease has its cause only in the condition Released. A revision begins with the ref as the GitRepository names it.',
    mark: 'recorded',
    source: 'seen on real Talos 1.14.1 with helm-controller 1.6.3, kustomize-controller 1.9.5 and flux-operator 0.56.0',
  },
  {
    name: 'gitops-needs-dns',
    what: 'Argo CD and Flux do not sync without a DNS server whose Service has the kubelet’s `clusterDNS`. The stand-in of a DNS chart takes that address from a `clusterIP` in its values. Talos’ own CoreDNS has no Service object. Flux also needs a branch, and with its published manifest the domain cluster.local. A manifest behind an unknown URL is taken to bring a DNS server and CRDs.',
    mark: 'assumed',
    source: 'the controllers of both tools reach one another by the names of their Services',
  },
  {
    name: 'cilium-failures',
    what: 'Cilium’s chart fails without the CRDs of its ServiceMonitors and Certificates, or with a part of Hubble missing. Its agent crashes with SYS_MODULE, with direct routes in tunnel mode, with legacy host routing (the default from 1.21 on) beside BBR, BIG TCP or netkit, and in older releases on Talos 1.15. The Node stays Ready. With native routing, pods reach other nodes only with direct routes or BGP.',
    mark: 'assumed',
    source:
      'cilium/cilium issue 48016, pull request 47631, pkg/datapath/linux/bigtcp/bigtcp.go, pkg/datapath/connector/config.go; reports of operators',
  },
  {
    name: 'calico-defaults',
    what: 'Calico’s operator fills defaults into the IP pools of its Installation, and owns that list afterwards.',
    mark: 'read in source',
    source: 'tigera/operator pkg/controller/ippool/defaults.go',
  },
  {
    name: 'orphaned-pods',
    what: 'The system pods of a deleted Node stay listed for a minute.',
    mark: 'read in source',
    source: 'kubernetes/kubernetes pkg/controller/podgc/gc_controller.go',
  },
  {
    name: 'pod-logs',
    what: 'A kubelet with `rotate-server-certificates` serves no logs until a CSR approver and the pod network are running. Talos reads the same log below /var/log/pods.',
    mark: 'assumed',
    source: 'siderolabs/talos issue 6736; reports of operators; the log format of the CRI',
  },
  {
    name: 'stand-ins',
    what: 'Local manifests and saved Secrets are applied; encrypted Secrets get sample values. Charts and remote manifests are replaced by a few workloads with the same names and placement. Every APIService is Available.',
    mark: 'assumed',
    source: 'a simplification of the simulator',
  },
  {
    name: 'out-of-service',
    what: "A StatefulSet's pod stays on a dead node until its Node has the out-of-service taint. It is then deleted at once.",
    mark: 'read in source',
    source: 'kubernetes/kubernetes pkg/controller/podgc/gc_controller.go',
  },
  {
    name: 'longhorn-memory',
    what: 'Longhorn keeps a wiped disk not Ready until it is removed, keeps its Node after the Kubernetes Node is deleted, and rebuilds no detached volume by default.',
    mark: 'read in source',
    source:
      'longhorn/longhorn-manager v1.12.0 controller/node_controller.go, controller/volume_controller.go, webhook/resources/node/validator.go',
  },
];
