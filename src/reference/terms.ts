/** The glossary: words that are easily mixed up, and the few that are Ichor's own. */

export const TERMS: Readonly<Record<string, string>> = {
  'add-on':
    'Software that Ichor installs in the cluster: the CNI, the GitOps tool, or the in-cluster part of a feature.',
  armed: 'A node is armed if `ichor serve` is allowed to send its machine a config, once, without asking you.',
  canary: 'The node set in `limits.canary`. It gets a change before all other nodes.',
  'chain, bootstrap chain':
    'The namespaces, Secrets, CRDs and Helm releases under `bootstrap`, which Ichor installs in order so that the GitOps tool can start. See [the guide](../guide/bootstrap.md).',
  checkout: 'Your local clone of a Git repository, with its uncommitted changes. Ichor does not pull it for you.',
  'cluster file': 'The file that describes the cluster, `cluster.yaml`. The library calls it the spec.',
  condition: 'A health check, with its state and evidence.',
  consent: 'Your permission for one loss of data or availability. See [consents](consents.md).',
  contract: 'The form of machine config that a Talos minor generates, as with `talosctl gen config --talos-version`.',
  document: 'One YAML document of a machine config. It has a `kind`, except for the legacy `v1alpha1` document.',
  'EPHEMERAL, STATE':
    'Two volumes of Talos. EPHEMERAL is `/var`, with images, logs and by default the data of etcd. STATE holds the machine config.',
  feature: 'A name under `features` that brings extensions, machine config, an add-on and health checks together.',
  finding: 'An error, warning or notice. Its rule is the name in brackets. See [findings](findings.md).',
  gate: 'A check that must pass before a node goes down and after it is back. Also a condition that a node must meet before a feature completes its config.',
  'hand edit': 'A change that was made outside the cluster file, such as with talosctl or kubectl.',
  identity: 'The MAC address, UUID or serial number by which Ichor recognises a machine, whatever its name or address.',
  impact: 'What a step disrupts: none, live, restart, network, reboot, resize, upgrade, reinstall or destroys.',
  'kept machine': 'A node that kept running while the cluster around it was recreated.',
  'learner, voter': 'A learner is an etcd member that only replicates data. A voter also counts for the quorum.',
  'machine config': 'All documents that a Talos node runs with, as one YAML stream.',
  'maintenance mode': 'The state of a machine that booted without a config. Its API answers anyone.',
  mock: 'A small replacement for a real program, chart or server in a rehearsal or a test. It does not show that the real one works.',
  'node, Node': 'A node is an entry under `nodes` and its machine. A Node, with a capital N, is the Kubernetes object.',
  observation: 'The state that the machines reported at one moment.',
  'pod test':
    'A test of pod traffic, Services and DNS with short-lived pods. Ichor runs it before and after a disruptive change, and with `ichor doctor --probe`. See [the pod test](behaviour/health.md#the-pod-test).',
  rehearsal:
    'A run of `ichor rehearse`, which creates your cluster on [simulated machines](../guide/simulator.md) and touches no real one.',
  root: 'In GitOps, the Kustomization or Application that Flux or Argo CD syncs first. It leads to all others.',
  schematic:
    'What the Image Factory builds an image from: extensions, kernel arguments and META values. Its id is its hash.',
  'secrets bundle': "The cluster's CAs, keys and tokens, in the format of `talosctl gen secrets`.",
  step: 'One action or wait of a plan.',
  trial:
    "A network change that is sent in Talos's `try` mode. The node reverts it automatically unless Ichor's checks pass. See [network trials](behaviour/config-changes.md#network-trials).",
  VIP: 'A virtual IP that one control plane holds at a time. It fails over, and does not balance load.',
  'world file': 'The file that directs a command to simulated machines instead of real ones.',
};
