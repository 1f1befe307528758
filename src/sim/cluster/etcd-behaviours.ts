/** The simulated etcd behaviours, and the evidence for each. */
import type { Behaviour } from '../behaviours.ts';

const ETCD_SERVICE = 'siderolabs/talos internal/app/machined/pkg/system/services/etcd.go';

export const ETCD_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'bootstrap',
    what: 'Bootstrap returns FailedPrecondition until CRI is healthy. Two calls within a second both return OK, and later calls return AlreadyExists. The stage is `running` as soon as a call is accepted.',
    mark: 'recorded',
    source: 'recordings 09-etcd-bootstrap',
  },
  {
    name: 'bootstrap-again',
    what: 'A Bootstrap during the pull of the etcd image restarts the pull. A Bootstrap on a second node creates a second etcd, with its own Kubernetes cluster.',
    mark: 'read in source',
    source: ETCD_SERVICE + ' BootstrapEtcd; recording 09-etcd-bootstrap-image-missing',
  },
  {
    name: 'etcd-downgrade',
    what: 'Once all members run etcd 3.7, also because the last older one was removed, a 3.6 member no longer starts, unless EtcdDowngradeEnable to 3.6 was called while all were up.',
    mark: 'read in source',
    source: 'etcd-io/etcd server/etcdserver/version/monitor.go, downgrade.go',
  },
  {
    name: 'etcd-image',
    what: 'The pull of a missing etcd image is retried for 20 minutes, and machined logs the reason once. Other pulls always succeed.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/pkg/containers/image/image.go',
  },
  {
    name: 'etcd-recovery',
    what: 'The next Bootstrap verifies the checksum of a database that EtcdRecover has uploaded; with recover_skip_hash_check, no checksum is needed. A wrong checksum leaves the data directory behind. Kubernetes starts with the objects in the database. Pages are only counted, not verified.',
    mark: 'read in source',
    source: ETCD_SERVICE + ' recoverFromSnapshot; recording 13-etcd-recover',
  },
  {
    name: 'restored-ca',
    what: 'After a restore across a CA rotation, kubelets that have a certificate start their pods before the new CA is published. Those pods reach no Service until their node reboots. Clients of Kubernetes 1.36 and later, which reload the CA after five minutes, are not simulated.',
    mark: 'recorded',
    source: 'seen on real Talos 1.14.1 with Kubernetes 1.37.3, in the scenario rotate-three',
  },
  {
    name: 'etcd-snapshot',
    what: 'Snapshots and database files are bbolt files with the cluster version, the Nodes, the API servers, the root CA and encrypted Secrets. The end-stream fault truncates them with status OK, as a read error does on Talos.',
    mark: 'read in source',
    source: 'siderolabs/talos pkg/chunker/stream/stream.go; etcd-io/bbolt internal/common',
  },
  {
    name: 'etcd-alarm',
    what: 'A member whose database file exceeds its quota-backend-bytes raises NOSPACE. Every member then lists the alarm in its status errors, but stays healthy. Kubernetes can read and delete but not write, no kubelet posts its status, and no node claims the VIP. The alarm survives reboots until it is disarmed, and returns immediately if the file is still too large.',
    mark: 'read in source',
    source: 'etcd-io/etcd server/etcdserver/apply/apply.go applierV3Capped; server/etcdserver/api/v3rpc/maintenance.go',
  },
  {
    name: 'etcd-hangs',
    what: "Every Etcd call hangs until the caller's deadline while there is no etcd.",
    mark: 'recorded',
    source: 'recordings 07, 09',
  },
  {
    name: 'etcd-join',
    what: 'Further members join one at a time. Each becomes a learner after 1.6 s, and a voter after 46 s (1.11, 1.12), 17 s (1.13) or 3 s (1.14). A learner is unhealthy.',
    mark: 'recorded',
    source: 'recordings 11; 1.11 was not measured and is assumed to match 1.12',
  },
  {
    name: 'etcd-join-needs-endpoint',
    what: 'Without the discovery service, a control plane joins etcd only once the machine that has the address of the endpoint serves the Kubernetes API. A machine that is off is known by the address of its Node.',
    mark: 'recorded',
    source:
      'seen on real Talos 1.14.1, whose log repeats "etcd is waiting to join the cluster"; siderolabs/talos internal/pkg/etcd/endpoints.go',
  },
  {
    name: 'etcd-learner',
    what: 'Before Talos 1.15, a learner that restarts is never promoted. No member can join while a learner exists or a voter is down.',
    mark: 'read in source',
    source: ETCD_SERVICE + ' promoteMember; etcd server/etcdserver/server.go mayAddMember',
  },
  {
    name: 'etcd-controllers',
    what: 'From Talos 1.15 on, the etcd service is listed only once the node has data, a bootstrap or a cluster to join. Bootstrap only stores a request, a failed recovery fails no service, an interrupted learner joins again, and new settings restart etcd at once.',
    mark: 'read in source',
    source: 'siderolabs/talos v1.15.0 internal/app/machined/pkg/controllers/etcd/membership.go, service.go',
  },
  {
    name: 'etcd-rejoin',
    what: 'A control plane without etcd data first removes the member that has its name, if etcd allows that. A member with a different name at its peer address blocks the join until someone removes that member.',
    mark: 'read in source',
    source: ETCD_SERVICE + ' addMember; etcd server/etcdserver/api/membership/cluster.go ValidateConfigurationChange',
  },
  {
    name: 'etcd-leave',
    what: "The last member's request to leave fails immediately. While a member is down, a healthy member's request to leave fails after 5 minutes, and its removal fails immediately. Leadership is offered only to the first other member in the list.",
    mark: 'read in source',
    source: 'siderolabs/talos internal/pkg/etcd/etcd.go; etcd server/etcdserver/server.go mayRemoveMember',
  },
  {
    name: 'etcd-quorum',
    what: 'Without quorum, listing members fails after 3 s with "no leader". Status and snapshot calls succeed, and all others hang. A dead leader is replaced immediately.',
    mark: 'assumed',
    source: 'etcd elects within about a second; the simulator does not wait',
  },
];
