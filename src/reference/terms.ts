/** The glossary: words that are easily mixed up, and the few that are Ichor's own. */

export const TERMS: Readonly<Record<string, string>> = {
  'add-on':
    'Software that Ichor installs in the cluster: the CNI, the GitOps tool, or the in-cluster part of a feature.',
  armed: 'A node is armed if `ichor serve` is allowed to send its machine a config, once, without asking you.',
  'cluster file': 'The file that describes the cluster, `cluster.yaml`. The library calls it the spec.',
  condition: 'A health check, with its state and evidence.',
  consent: 'Your permission for one loss of data or availability. See [consents](consents.md).',
  contract: 'The form of machine config that a Talos minor generates, as with `talosctl gen config --talos-version`.',
  document: 'One YAML document of a machine config. It has a `kind`, except for the legacy `v1alpha1` document.',
  feature: 'A name under `features` that brings extensions, machine config, an add-on and health checks together.',
  finding: 'An error, warning or notice. Its rule is the name in brackets. See [findings](findings.md).',
  gate: 'A check that must pass before a node goes down and after it is back. Also a condition that a node must meet before a feature completes its config.',
  identity: 'The MAC address, UUID or serial number by which Ichor recognises a machine, whatever its name or address.',
  impact: 'What a step disrupts: none, live, restart, network, reboot, resize, upgrade, reinstall or destroys.',
  'kept machine': 'A node that kept running while the cluster around it was recreated.',
  'learner, voter': 'A learner is an etcd member that only replicates data. A voter also counts for the quorum.',
  'machine config': 'All documents that a Talos node runs with, as one YAML stream.',
  'maintenance mode': 'The state of a machine that booted without a config. Its API answers anyone.',
  'node, Node': 'A node is an entry under `nodes` and its machine. A Node, with a capital N, is the Kubernetes object.',
  observation: 'The state that the machines reported at one moment.',
  schematic:
    'What the Image Factory builds an image from: extensions, kernel arguments and META values. Its id is its hash.',
  'secrets bundle': "The cluster's CAs, keys and tokens, in the format of `talosctl gen secrets`.",
  step: 'One action or wait of a plan.',
  VIP: 'A virtual IP that one control plane holds at a time. It fails over, and does not balance load.',
  'world file': 'The file that directs a command to simulated machines instead of real ones.',
};
