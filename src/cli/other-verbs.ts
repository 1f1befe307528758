/** Hints for users who type a talosctl or talhelper command out of habit. */
import { shellWord } from '../base/shell-word.ts';
const EQUIVALENTS: Readonly<Record<string, string>> = {
  upgrade:
    'Set `talos:` to the new version in the cluster file; `ichor plan` shows the upgrade and `ichor apply` does it.',
  'upgrade-k8s':
    'Set `kubernetes:` to the new version in the cluster file; `ichor plan` shows the upgrade and `ichor apply` does it.',
  bootstrap: '`ichor apply` bootstraps etcd once, when it is certain that etcd does not exist yet.',
  health: '`ichor status` shows the health of the nodes and of the cluster.',
  'apply-config': '`ichor apply` sends each node its config; `ichor plan` shows what it would do.',
  gen: '`ichor config generate` and `ichor secrets generate` work without a cluster file. With a cluster file, use `ichor render`.',
  machineconfig: '`ichor config patch`, `generate`, `validate` and `migrate` work on machine configs.',
  validate: '`ichor check` validates a cluster file, and `ichor config validate` a machine config.',
  service: '`ichor services NODE` lists the services of a node.',
  disks: '`ichor discover` lists machines with their disks.',
  genconfig:
    '`ichor render` prints the configs, `ichor export configs` writes them. A talconfig.yaml becomes a cluster file with `ichor import talhelper`.',
  gensecret: '`ichor secrets generate` creates the secrets.',
  gencommand: '`ichor plan` shows the steps, and `ichor apply` runs them: there are no commands to copy.',
  genurl: '`ichor image urls` prints the installer and every image of the nodes.',
  genschema: 'The JSON Schema of the cluster file is in the package: schema/cluster.schema.json.',
};
const TALOSCTL_NODE_COMMANDS = new Set(
  'cgroups conformance containers copy cp dashboard edit etcd get inspect list ls memory meta mounts netstat patch pcap processes ps read restart stats support time usage'.split(
    ' ',
  ),
);

/** Suggests Ichor's equivalent. Undefined if the word is not a talosctl or talhelper command. */
export function equivalentCommandHint(word: string, group?: string): string | undefined {
  if (group === 'etcd')
    return `\`ichor etcd\` has status, defrag and alarms. For the others: \`ichor talosctl NODE -- etcd ${shellWord(word)}\`.`;
  if (Object.hasOwn(EQUIVALENTS, word)) return EQUIVALENTS[word];
  return TALOSCTL_NODE_COMMANDS.has(word)
    ? `Run that through talosctl: \`ichor talosctl NODE -- ${shellWord(word)}\`.`
    : undefined;
}

const FLAGS: Readonly<Record<string, string>> = {
  'reset --all': '`ichor destroy` wipes all nodes, and `ichor rebuild` also creates the cluster again.',
  'reset --reboot': 'A reset reboots the node, unless you add --off.',
  'reset --system-labels-to-wipe': 'List the volumes after the node: `ichor reset NODE EPHEMERAL`.',
  'reset --user-disks-to-wipe': 'List the disks after the node: `ichor reset NODE /dev/sdb`.',
  'reset --wipe-mode': '`ichor reset NODE system-disk` wipes the whole system disk.',
  'reboot --mode':
    'A node enters maintenance mode only without its config: `ichor reset NODE` erases it. For a reboot through the firmware, run `ichor reboot NODE --reboot-mode powercycle`.',
  'apply --insecure': '`ichor apply` detects which machines are in maintenance mode.',
};

/** What to type instead of a flag that people know from other tools. Undefined for any other flag. */
export function equivalentFlagHint(command: string | undefined, flag: string): string | undefined {
  return FLAGS[`${command} --${flag}`];
}
