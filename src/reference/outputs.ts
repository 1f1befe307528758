/** What each command prints with `--output json`, in a sentence. The fields come from `cli/output-schemas.ts`. */

const RUN = 'The plan with `--dry-run`. Otherwise the events of the run, one per line.';
const IMPORT = 'The cluster file, what could not be carried over, and the differences in the machine configs.';

/** By the words of the command. Those in `OPERATION_COMMANDS` need no entry. */
export const OUTPUT_SUMMARIES: Readonly<Record<string, string>> = {
  init: 'The path of the file, or its content with `--print`.',
  check: 'The findings. With `--live`, also what was found at each node.',
  add: 'The machines that wait, or the node that was added.',
  discover: 'The machines that answered.',
  render: 'The machine config of each node.',
  plan: 'The plan, with its steps, differences, consents and findings, and the image of each node.',
  apply: RUN,
  status: 'The observed state of each node, and every health check.',
  logs: 'The lines of the log, one per line. Without a name, the logs that the node has.',
  dmesg: 'The lines of the kernel log, one per line.',
  services: 'The services of the node.',
  events: 'The events of the node, one per line.',
  recover: RUN,
  rehearse: 'The events of the run, one per line, and then the status.',
  sim: 'The simulated machines and the replies to `--control`, one per line.',
  kubeconfig: 'The file and context that were written, or the content with `--print`.',
  talosconfig: 'The file and context that were written, or the content with `--print`.',
  explain: 'The answers for a term, or the layers that set a value.',
  'drill vip': 'The measured failover, or the plan with `--dry-run`.',
  'doctor netboot': 'The checks, or the symptoms that match the words.',
  diff: 'The nodes that only one file has, and the differences of the others.',
  'config validate': 'The findings.',
  'config migrate': 'The migrated text and each change.',
  'secrets generate': 'The file that was written.',
  'secrets import': 'The file that was written.',
  'secrets check': 'The findings.',
  'image list': 'The image of each node.',
  'image explain': 'The parts of each image, and what asked for them.',
  'image urls': 'The URLs of each image.',
  'image schematic': 'Each schematic, and the nodes that use it.',
  'image id': 'The id and the canonical form of the schematic.',
  'image diff': 'The running and the wanted image of each node.',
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
