/** The commands at the top: what each is for, and where its flags are. */
import type { Command, RouteMap } from '@stricli/core';
import type { IchorContext } from './context.ts';

export type Target = Command<IchorContext> | RouteMap<IchorContext>;

/** One line each. That of a `common` command has at most 57 characters. */
export const BRIEFS = {
  init: 'Write a first cluster file',
  check: 'Validate the cluster file',
  discover: 'Find Talos machines on the network, with their MACs and disks',
  add: 'Add a machine that waits at the boot server to the file',
  render: 'Print the machine configs of the nodes',
  plan: 'Show what apply would change',
  apply: 'Create, change or upgrade the cluster to match the file',
  status: 'Show the health of the nodes and the cluster',
  logs: 'Print the log of a service or container on a node',
  dmesg: 'Print the kernel log of a node',
  services: 'List the Talos services of a node',
  events: 'Print the Talos events of a node',
  reboot: 'Drain and reboot a node, and wait until it is back',
  shutdown: 'Shut down a node, or the whole cluster in order',
  rollback: 'Roll a node back to its previous Talos installation',
  reset: 'Wipe a node, or some of its disks and volumes',
  remove: 'Remove a node from the cluster for good',
  talosctl: 'Run talosctl on a node, with 15-minute credentials',
  kubectl: 'Run kubectl on the cluster, with 15-minute credentials',
  wipe: 'Erase and recreate one volume of a node',
  backup: 'Back up etcd, the cluster file and its secrets',
  restore: 'Restore a backup, also onto blank machines',
  recover: 'Recover etcd from a snapshot after it has lost quorum',
  etcd: 'Maintain etcd',
  kubeconfig: 'Merge an admin context into your kubeconfig',
  talosconfig: 'Merge an admin context into your talosconfig',
  explain: 'Explain a key, a rule, a feature or a config value',
  image: "List, download and bundle the nodes' Talos images",
  rehearse: 'Try the cluster file on simulated machines',
  sim: 'Run simulated machines for a cluster file until stopped',
  import: "Take over a running cluster or another tool's project",
  export: 'Write machine configs and files for other tools',
  serve: 'Boot machines from the network, and serve their configs',
  doctor: 'Find out why machines do not boot from the network',
  drill: 'Cause a failure on purpose, and measure the recovery',
  diff: 'Compare the machine configs of two cluster files',
  config: 'Generate, patch, validate and migrate Talos machine configs',
  secrets: 'Generate, import, check and encrypt secrets',
  completion: 'Print a completion script for bash, zsh or fish',
} as const;

export type CommandName = keyof typeof BRIEFS;

/** Help by task. `ichor --help` shows the `common` commands and must fit 24 lines; `ichor help all` adds the `rare` ones. */
export const HELP_GROUPS: Readonly<Record<string, Readonly<Record<'common' | 'rare', readonly CommandName[]>>>> = {
  Start: { common: ['init', 'import', 'check', 'rehearse', 'secrets'], rare: ['discover'] },
  Change: { common: ['plan', 'apply'], rare: ['diff', 'render'] },
  Look: { common: ['status', 'doctor', 'logs'], rare: ['dmesg', 'services', 'events'] },
  'One node': { common: ['reboot', 'remove'], rare: ['shutdown', 'rollback', 'reset', 'wipe'] },
  Protect: { common: ['backup', 'restore'], rare: ['recover', 'etcd', 'drill'] },
  Boot: { common: ['image', 'serve'], rare: ['add'] },
  Tools: {
    common: ['explain', 'kubeconfig'],
    rare: ['talosconfig', 'kubectl', 'talosctl', 'export', 'config', 'sim', 'completion'],
  },
};

/** A command is loaded only when it is called. */
export const COMMANDS: Readonly<Record<CommandName | '__complete', () => Promise<Target>>> = {
  init: async () => (await import('./commands/init.ts')).initCommand,
  check: async () => (await import('./commands/check.ts')).checkCommand,
  add: async () => (await import('./commands/add.ts')).addCommand,
  discover: async () => (await import('./commands/discover.ts')).discoverCommand,
  render: async () => (await import('./commands/render.ts')).renderCommand,
  plan: async () => (await import('./commands/plan.ts')).planCommand,
  apply: async () => (await import('./commands/apply.ts')).applyCommand,
  status: async () => (await import('./commands/status.ts')).statusCommand,
  logs: async () => (await import('./commands/logs.ts')).logsCommand,
  dmesg: async () => (await import('./commands/dmesg.ts')).dmesgCommand,
  services: async () => (await import('./commands/services.ts')).servicesCommand,
  events: async () => (await import('./commands/events.ts')).eventsCommand,
  reboot: async () => (await import('./commands/reboot.ts')).rebootCommand,
  shutdown: async () => (await import('./commands/reboot.ts')).shutdownCommand,
  rollback: async () => (await import('./commands/reboot.ts')).rollbackCommand,
  reset: async () => (await import('./commands/reset.ts')).resetCommand,
  remove: async () => (await import('./commands/remove.ts')).removeCommand,
  wipe: async () => (await import('./commands/wipe.ts')).wipeCommand,
  backup: async () => (await import('./commands/backup.ts')).backupRoutes,
  restore: async () => (await import('./commands/backup.ts')).restoreCommand,
  recover: async () => (await import('./commands/recover.ts')).recoverCommand,
  kubeconfig: async () => (await import('./commands/kubeconfig.ts')).kubeconfigCommand,
  talosconfig: async () => (await import('./commands/kubeconfig.ts')).talosconfigCommand,
  talosctl: async () => (await import('./commands/talosctl.ts')).talosctlCommand,
  kubectl: async () => (await import('./commands/talosctl.ts')).kubectlCommand,
  explain: async () => (await import('./commands/explain.ts')).explainCommand,
  image: async () => (await import('./commands/image/route.ts')).imageRoutes,
  rehearse: async () => (await import('./commands/rehearse.ts')).rehearseCommand,
  sim: async () => (await import('./commands/sim.ts')).simCommand,
  import: async () => (await import('./commands/import.ts')).importRoutes,
  export: async () => (await import('./commands/export.ts')).exportRoutes,
  serve: async () => (await import('./commands/serve.ts')).serveRoutes,
  doctor: async () => (await import('./commands/doctor.ts')).doctorRoutes,
  drill: async () => (await import('./commands/drill.ts')).drillRoutes,
  diff: async () => (await import('./commands/diff.ts')).diffCommand,
  config: async () => (await import('./commands/config/route.ts')).configRoutes,
  secrets: async () => (await import('./commands/secrets/route.ts')).secretsRoutes,
  completion: async () => (await import('./commands/completion.ts')).completionCommand,
  __complete: async () => (await import('./commands/completion.ts')).completeCommand,
  etcd: async () => (await import('./commands/etcd.ts')).etcdRoutes,
};

/** Those whose JSON is a plan with `--dry-run`, and else events. */
export const OPERATION_COMMANDS = [
  'reboot',
  'shutdown',
  'rollback',
  'reset',
  'remove',
  'wipe',
  'drill node',
  'etcd defrag',
];
