/** `ichor import …`: creates a cluster file from a running cluster or another tool's project. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';

export interface ImportFlags extends OutputFlags {
  readonly to?: string;
  readonly force: boolean;
  readonly reveal: boolean;
}

export interface ImportProjectFlags extends ImportFlags {
  readonly offline: boolean;
}

export interface ImportTalhelperFlags extends ImportProjectFlags {
  readonly envFile?: readonly string[];
  readonly secretFile?: readonly string[];
}

export interface ImportTopfFlags extends ImportProjectFlags {
  readonly age?: readonly string[];
}

export interface ImportConfigsFlags extends ImportProjectFlags {
  readonly secretsTo?: string;
  readonly ownKey?: boolean;
  readonly age?: readonly string[];
}

export interface ImportClusterFlags extends Omit<ImportConfigsFlags, 'reveal' | 'offline'>, WorldFlags {
  readonly talosconfig?: string;
  readonly context?: string;
  readonly endpoints?: readonly string[];
  readonly nodes?: readonly string[];
  readonly skipUnreachable: boolean;
  readonly proxmox?: string;
  readonly proxmoxFingerprint?: string;
}

export interface ImportLiveFlags extends FileFlags, WorldFlags, OutputFlags {
  readonly dryRun: boolean;
}

const importFlags = {
  to: {
    kind: 'parsed',
    parse: String,
    brief: 'Write the cluster file here (default: print it)',
    optional: true,
    placeholder: 'cluster.yaml',
  },
  force: {
    kind: 'boolean',
    brief: 'Overwrite the file of --to, unless it is an input, a config or a credential',
    default: false,
  },
  reveal: {
    kind: 'boolean',
    brief: 'Allow decrypted values in the cluster file',
    default: false,
  },
  ...outputFlag,
} as const;

const projectFlags = {
  ...importFlags,
  offline: { kind: 'boolean', brief: 'Do not ask the Image Factory which extensions a schematic has', default: false },
} as const;

function textFlag(brief: string, placeholder: string) {
  return { kind: 'parsed', parse: String, brief, optional: true, placeholder } as const;
}

function listFlag(brief: string, placeholder: string = 'FILE') {
  return { ...textFlag(brief, placeholder), variadic: ',' } as const;
}

const age = listFlag('Encrypt the secrets for these public keys, not for those of .sops.yaml', 'age1…');

const ownKey = {
  kind: 'boolean',
  brief: 'Encrypt for your own age key, created if you have none',
  optional: true,
  withNegated: false,
} as const;

const secretsTo = {
  kind: 'parsed',
  parse: String,
  brief: 'Also extract the secrets bundle from a control plane’s config, and write it here, encrypted',
  optional: true,
  placeholder: 'secrets.sops.yaml',
} as const;

const COMMON_IMPORT_HELP = [
  'Anything that cannot be converted is listed on standard error, with its location and the reason. It does not change the old files or contact a node. The exit code is 1 if the new file has errors to fix.',
];

const clusterCommand = buildCommand<ImportClusterFlags, [], IchorContext>({
  loader: async () => (await import('./import-cluster.run.ts')).runImportCluster,
  parameters: {
    flags: {
      talosconfig: textFlag(
        'A talosconfig with the role os:admin (default: $TALOSCONFIG, else ~/.talos/config)',
        'FILE',
      ),
      context: textFlag('The context of the talosconfig (default: the current one)', 'NAME'),
      endpoints: listFlag('Control planes to query, instead of the talosconfig’s endpoints', 'ADDRESS'),
      nodes: listFlag('Additional nodes to import, if discovery does not find them', 'ADDRESS'),
      skipUnreachable: { kind: 'boolean', brief: 'Skip nodes that do not answer', default: false },
      proxmox: textFlag('Ask this Proxmox VE for each VM’s id and host, with the token in $PROXMOX_TOKEN', 'URL'),
      proxmoxFingerprint: textFlag('The fingerprint of a self-signed Proxmox certificate', 'SHA256'),
      to: textFlag('Write the cluster file here; - prints it (default: cluster.yaml)', 'FILE'),
      secretsTo: textFlag('Write the secrets bundle here (default: secrets.sops.yaml beside the cluster file)', 'FILE'),
      age,
      ownKey,
      force: importFlags.force,
      ...worldFlag,
      ...outputFlag,
    },
    aliases: { o: 'output', e: 'endpoints', n: 'nodes' },
  },
  docs: docsOf(
    'Write the cluster file and secrets bundle of a running cluster',
    'It finds the nodes through Talos discovery, etcd and Kubernetes, and reads the machine config, image, MAC and system disk of each. Shared settings become classes.',
    'Secrets are encrypted for the keys in .sops.yaml or --age. It changes nothing on the nodes.',
  ),
});

const talhelperCommand = buildCommand<ImportTalhelperFlags, [string?], IchorContext>({
  loader: async () => (await import('./import-talhelper.run.ts')).runImportTalhelper,
  parameters: {
    flags: {
      ...projectFlags,
      envFile: listFlag('Variable files, as for `talhelper genconfig --env-file` (default: talenv.yaml …)'),
      secretFile: listFlag(
        'The secrets, as `talhelper genconfig --secret-file` takes them (default: talsecret.yaml …)',
      ),
    },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        {
          brief: 'talconfig.yaml or its directory (default: here)',
          parse: String,
          optional: true,
          placeholder: 'PATH',
        },
      ],
    },
  },
  docs: docsOf(
    'Convert a talhelper project',
    'It reads talconfig.yaml, talenv files, patches and manifests as talhelper does, and decrypts SOPS files with your key. The new file refers to your patch files and to talsecret.sops.yaml.',
    'It then compares its machine configs with talhelper’s, and lists each difference with the reason.',
    ...COMMON_IMPORT_HELP,
  ),
});

const topfCommand = buildCommand<ImportTopfFlags, [string?], IchorContext>({
  loader: async () => (await import('./import-topf.run.ts')).runImportTopf,
  parameters: {
    flags: { ...projectFlags, age },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        {
          brief: 'topf.yaml or its directory (default: here)',
          parse: String,
          optional: true,
          placeholder: 'PATH',
        },
      ],
    },
  },
  docs: docsOf(
    'Convert a topf project',
    'It reads topf.yaml and its patches as topf does, and decrypts SOPS files with your key. The new file refers to your patch files and secrets bundle, and has the rendered templates.',
    'Other encrypted values go to variables.sops.yaml, and `env` and `ref+…` become secret references. It never runs the project’s programs.',
    ...COMMON_IMPORT_HELP,
  ),
});

const talosctlCommand = buildCommand<ImportConfigsFlags, [string], IchorContext>({
  loader: async () => (await import('./import-configs.run.ts')).runImportConfigs,
  parameters: {
    flags: {
      ...projectFlags,
      secretsTo,
      age,
      ownKey,
    },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'A directory of machine configs, or one config', parse: String, placeholder: 'PATH' }],
    },
  },
  docs: docsOf(
    'Convert machine configs, such as those of `talosctl gen config`',
    'It reads controlplane.yaml, worker.yaml, NAME.yaml, and the output of `talosctl get machineconfig -o yaml`. Differences between nodes become per-node patches. Secrets stay out of the cluster file; --secrets-to extracts them.',
    ...COMMON_IMPORT_HELP,
  ),
});

const nodesCommand = buildCommand<ImportFlags, [string], IchorContext>({
  loader: async () => (await import('./import-nodes.run.ts')).runImportNodes,
  parameters: {
    flags: importFlags,
    aliases: { o: 'output' },
    positional: { kind: 'tuple', parameters: [{ brief: 'The nodes.json', parse: String, placeholder: 'FILE' }] },
  },
  docs: docsOf('Convert a nodes.json with each machine’s name, role, address and MAC', ...COMMON_IMPORT_HELP),
});

const matchboxCommand = buildCommand<ImportConfigsFlags, [string], IchorContext>({
  loader: async () => (await import('./import-matchbox.run.ts')).runImportMatchbox,
  parameters: {
    flags: {
      ...projectFlags,
      secretsTo,
      age,
      ownKey,
    },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        {
          brief: 'The data directory, with groups/, profiles/ and optionally assets/',
          parse: String,
          placeholder: 'FOLDER',
        },
      ],
    },
  },
  docs: docsOf(
    'Convert the groups, profiles and machine configs of matchbox',
    'Each group with a MAC, UUID or serial number becomes a node, with the Talos version and kernel arguments of its profile. Configs under assets/ are converted as by `ichor import talosctl`.',
    'Machines then wait in maintenance mode instead of fetching a config. `ichor export netboot --for matchbox` writes the groups and profiles for that.',
    ...COMMON_IMPORT_HELP,
  ),
});

const terraformCommand = buildCommand<ImportConfigsFlags, [string], IchorContext>({
  loader: async () => (await import('./import-terraform.run.ts')).runImportTerraform,
  parameters: {
    flags: { ...projectFlags, secretsTo, age, ownKey },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        {
          brief: 'The output of `terraform show -json`; - for standard input',
          parse: String,
          placeholder: 'state.json',
        },
      ],
    },
  },
  docs: docsOf(
    'Convert the state of Terraform’s siderolabs/talos provider',
    'Terraform keeps managing Proxmox VMs; the cluster file only describes them. It prints the `terraform state rm` commands and the resources to delete, so that Terraform no longer changes the nodes.',
    'The state holds the cluster’s secrets: delete the JSON file afterwards, or pipe it in.',
    ...COMMON_IMPORT_HELP,
  ),
});

const liveCommand = buildCommand<ImportLiveFlags, [string, ...string[]], IchorContext>({
  loader: async () => (await import('./import-live.run.ts')).runImportLive,
  parameters: {
    flags: {
      ...fileFlag,
      dryRun: { kind: 'boolean', brief: 'Show what would be written, and write nothing', default: false },
      ...worldFlag,
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'array',
      parameter: {
        brief: 'The node, then the settings to import, named as in the plan (default: all that the cluster file lacks)',
        parse: String,
        placeholder: 'NODE SETTING',
      },
      minimum: 1,
    },
  },
  docs: docsOf(
    'Copy settings that were made on a node into the cluster file',
    'Each setting becomes a patch of that node. Secrets are never written: it lists them, and you add secret references.',
  ),
});

export const importRoutes = buildRouteMap({
  routes: {
    cluster: clusterCommand,
    live: liveCommand,
    talhelper: talhelperCommand,
    topf: topfCommand,
    talosctl: talosctlCommand,
    matchbox: matchboxCommand,
    terraform: terraformCommand,
    nodes: nodesCommand,
  },
  docs: { brief: BRIEFS.import },
});
