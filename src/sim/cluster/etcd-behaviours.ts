/** The simulated etcd behaviours, and the evidence for each. */
import type { Behaviour } from '../behaviours.ts';

const ETCD_SERVICE = 'siderolabs/talos internal/app/machined/pkg/system/services/etcd.go';

export const ETCD_BEHAVIOURS: readonly Behaviour[] = [
  {
    name: 'bootstrap',
    what: 'FailedPrecondition before CRI is healthy, OK twice within a second, then AlreadyExists; the stage is running as soon as it is accepted.',
    mark: 'recorded',
    source: 'recordings 09-etcd-bootstrap',
  },
  {
    name: 'bootstrap-again',
    what: "A Bootstrap while etcd's image is pulled cancels that pull and begins another; on a second node it makes a second etcd, with a Kubernetes of its own.",
    mark: 'read in source',
    source: ETCD_SERVICE + ' BootstrapEtcd; recording 09-etcd-bootstrap-image-missing',
  },
  {
    name: 'etcd-downgrade',
    what: 'Once all members run etcd 3.7, one of 3.6 does not start any more, unless EtcdDowngradeEnable came first.',
    mark: 'read in source',
    source: 'etcd-io/etcd server/etcdserver/version/downgrade.go',
  },
  {
    name: 'etcd-image',
    what: 'A missing image of etcd is tried for 20 minutes; the reason is in the log machined, once. Other images always arrive.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/pkg/containers/image/image.go',
  },
  {
    name: 'etcd-recovery',
    what: 'A database that EtcdRecover has stored is judged by the next Bootstrap: its checksum, or none with recover_skip_hash_check. A wrong checksum leaves the data directory behind. Kubernetes has the objects that were in it. Of the pages only the count is checked.',
    mark: 'read in source',
    source: ETCD_SERVICE + ' recoverFromSnapshot; recording 13-etcd-recover',
  },
  {
    name: 'etcd-snapshot',
    what: 'Snapshot and database file are bbolt files with the cluster version, the Nodes, the API servers, the root CA and encrypted Secrets. With the fault end-stream they end early with status OK, as when Talos cannot read on.',
    mark: 'read in source',
    source: 'siderolabs/talos pkg/chunker/stream/stream.go; etcd-io/bbolt internal/common',
  },
  {
    name: 'etcd-alarm',
    what: 'A member whose file is over its quota-backend-bytes raises NOSPACE. Every member then lists it among the errors of its status and stays healthy; Kubernetes reads and deletes, but writes nothing, no kubelet reports, and nobody takes the VIP. It outlasts reboots until it is disarmed, and comes back at once while the file is too large.',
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
    what: 'Others join one after another, each as a learner after 1.6 s, and are voters after 46 s (1.11, 1.12), 17 s (1.13), 3 s (1.14); a learner is unhealthy.',
    mark: 'recorded',
    source: 'recordings 11; 1.11 was not measured and taken like 1.12',
  },
  {
    name: 'etcd-learner',
    what: 'A learner that restarts is never promoted, and while there is one no other joins; nor does one while a voter is down.',
    mark: 'read in source',
    source: ETCD_SERVICE + ' promoteMember; etcd server/etcdserver/server.go mayAddMember',
  },
  {
    name: 'etcd-rejoin',
    what: 'A control plane without etcd data first removes the member that has its name, as far as etcd lets it go. One of another name at its peer address keeps it from joining until somebody removes it.',
    mark: 'read in source',
    source: ETCD_SERVICE + ' addMember; etcd server/etcdserver/api/membership/cluster.go ValidateConfigurationChange',
  },
  {
    name: 'etcd-leave',
    what: 'The only member is refused at once; a healthy one while another is down is refused after 5 minutes, its removal at once; the leadership is offered to the first other member of the list only.',
    mark: 'read in source',
    source: 'siderolabs/talos internal/pkg/etcd/etcd.go; etcd server/etcdserver/server.go mayRemoveMember',
  },
  {
    name: 'etcd-quorum',
    what: 'Without a majority the member list ends after 3 s with "no leader", status and snapshot answer, all else hangs; a dead leader is replaced at once.',
    mark: 'assumed',
    source: 'etcd elects within about a second; the simulator does not wait',
  },
];
