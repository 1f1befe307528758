/** The reference entry for one key of the cluster file. The key's type comes from the schema. */

/** What `ichor apply` does on a running cluster after a key has changed. */
export const CHANGES = {
  none: 'Nothing is sent to a node. The next command uses the new value.',
  live: 'Applied at once. Nothing restarts.',
  restart: 'Services restart, on one control plane at a time. The node stays up.',
  login: 'The service restarts, but reads the value only when the node logs in. `ichor plan` says how to apply it.',
  network: 'Applied on trial, one node at a time. A node that loses its connection reverts the change automatically.',
  reboot: 'The node reboots, after you confirm it.',
  resize: 'The node is drained and its VM is stopped and started, after you confirm it.',
  card: 'Applied on trial, one node at a time. Ichor undoes it if the node becomes unreachable.',
  upgrade: 'Each node is drained, gets a new image and reboots.',
  kubernetes: 'The Kubernetes components are upgraded one node at a time. No node reboots.',
  manifests: 'The objects that Talos created are updated with `--confirm sync:manifests`.',
  addon: 'The add-on is updated in the cluster. Nodes do not change.',
  volume: 'The volume is erased and recreated, after you confirm it.',
  install: 'Takes effect only when the node is installed again. A running node keeps the old value.',
  never: 'Cannot be changed on a running cluster.',
  varies: 'Depends on what changes. `ichor plan` shows it.',
} as const;

export type KeyEntry = readonly [
  description: string,
  /** The default value: either YAML in backticks, or a description such as "none" or "required". */
  byDefault: string,
  /** The value as YAML on one line. A test checks it against the schema. */
  example: string,
  change: keyof typeof CHANGES,
  /** An extra sentence with details or exceptions to the effect in `change`. */
  changeNote?: string,
];

/** Entries by key path: `NAME` stands for any name in a map, `[]` for a list item. */
export type KeyEntries = Readonly<Record<string, KeyEntry>>;
