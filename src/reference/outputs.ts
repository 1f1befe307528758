/** What each command prints with `--output json`, in a sentence. The fields come from `cli/output-schemas.ts`. */

const RUN = 'The plan with `--dry-run`. Otherwise the events of the run, one per line.';
const IMPORT =
  'The cluster file, what could not be carried over, what the bootstrap chain lacks, and the differences in the machine configs.';

/** Keyed by command name. Commands in `OPERATION_COMMANDS` need no entry. */
const OUTPUT_SUMMARIES: Readonly<Record<string, string>> = {
  init: 'The path of the file, or its content with `--print`. With `--repo`, also the files of the repository and its deploy key.',
  check: 'The findings. With `--live`, also what was found at each node.',
  add: 'The waiting machines, or the node that was added.',
  discover: 'The reachable machines.',
  render: 'The machine config of each node.',
  plan: 'The plan, with its steps, differences, consents and findings, and the image of each node.',
  apply: RUN,
  outdated:
    'The versions of each component before any edit, the age of the release list, what was written, and whether the cluster is ready for the next upgrades.',
  status: 'The observed state of each node, and every health check.',
  logs: "One record per log line. If no log is named, the list of the node's logs.",
  dmesg: 'One record per line of the kernel log.',
  'power status': "Each node's power state and console, and the capabilities and status of each power method.",
  services: 'The services of the node.',
  events: 'The events of the node, one per line.',
  certificates: 'Every certificate with its expiry, and the nodes that were unreachable.',
  'etcd status': 'The members with their sizes and lag, the alarms, and the control planes that were unreachable.',
  'etcd alarms': 'The alarms. With `--clear`, the plan or the events of the run.',
  recover: RUN,
  restore: `${RUN} With \`--rehearse\`, what the backup holds and what was proven.`,
  'backup create': 'The location and the manifest of the new backup.',
  'backup list': 'The backups, newest first. Those of PVCs are under `volumes`.',
  'backup verify': 'The contents of the backup.',
  'backup prune': 'The backups, each with the retention rules that keep it.',
  rehearse: 'The events of the run, one per line, and then the status.',
  sim: 'The simulated machines and the replies to `--control`, one per line.',
  kubeconfig: 'The file and context that were written, or the content with `--print`.',
  talosconfig: 'The file and context that were written, or the content with `--print`.',
  explain: 'The explanations of a term, or the config layers that set a value.',
  'drill vip': 'The measured failover, or the plan with `--dry-run`.',
  'doctor cluster': 'The causes, most important first, or the rules that match the error message.',
  'doctor netboot': 'The checks, or the symptoms that match the given message.',
  diff: 'The nodes that exist in only one file, and the differences for nodes that exist in both.',
  'config validate': 'The findings.',
  'config migrate': 'The migrated text and each change.',
  'secrets generate': 'The file that was written.',
  'secrets import': 'The file that was written.',
  'secrets check': 'The findings, and what was searched.',
  'image list': 'The image of each node.',
  'image explain':
    'The components of each image, and the settings that require them. With `--imager`, the command that builds it.',
  'image urls': 'The URLs of each image.',
  'image schematic': 'Each schematic, and the nodes that use it.',
  'image id': 'The id and the canonical form of the schematic.',
  'image diff': 'The running and the desired image of each node.',
  'image download': 'The file that was downloaded.',
  'image usb': 'The removable disks, or the drive that was written.',
  'image bundle create': 'The directory and its size.',
  'image bundle verify': 'The files that are missing or changed.',
  'import live': 'The settings that were added to the file.',
  'import cluster': IMPORT,
  'import talhelper': IMPORT,
  'import topf': IMPORT,
  'import talosctl': IMPORT,
  'import matchbox': IMPORT,
  'import terraform': IMPORT,
  'import nodes': IMPORT,
  'export configs': 'The files that were written.',
  'export reservations': 'The reservations, and the nodes that have none.',
  'export netboot': 'The files that were written and removed.',
  'export balancer': 'The config and its backends.',
  'export gitops': 'The files that were written.',
  'export feature': 'The files, with their content.',
  'serve config': 'The events of the server, one per line.',
  'serve netboot': 'The events of the server, one per line.',
};

export function outputSummary(command: string, operations: readonly string[]): string | undefined {
  return OUTPUT_SUMMARIES[command] ?? (operations.includes(command) ? RUN : undefined);
}
