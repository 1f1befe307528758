/** `ichor import …`: creates a cluster file from a running cluster or another tool's project. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';
import { IMPORT_RESULTS } from '../shared-help.ts';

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
    brief: 'The cluster file to write (default: standard output)',
    optional: true,
    placeholder: 'cluster.yaml',
  },
  force: {
    kind: 'boolean',
    brief: 'Overwrite the --to file, unless it is an input file, a config or a credential',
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
  offline: {
    kind: 'boolean',
    brief: 'Do not look up the extensions of schematics in the Image Factory',
    default: false,
  },
} as const;

function textFlag(brief: string, placeholder: string) {
  return { kind: 'parsed', parse: String, brief, optional: true, placeholder } as const;
}

function listFlag(brief: string, placeholder: string = 'FILE') {
  return { ...textFlag(brief, placeholder), variadic: ',' } as const;
}

const age = listFlag('The age public keys to encrypt for (default: those in .sops.yaml)', 'age1…');

const ownKey = {
  kind: 'boolean',
  brief: 'Encrypt for your own age key, creating one if needed',
  optional: true,
  withNegated: false,
} as const;

const secretsTo = {
  kind: 'parsed',
  parse: String,
  brief: 'Also extract the secrets bundle from a control plane’s config into this encrypted file',
  optional: true,
  placeholder: 'secrets.sops.yaml',
} as const;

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
      proxmox: textFlag('Look up each VM’s id and host on this Proxmox VE server, using $PROXMOX_TOKEN', 'URL'),
      proxmoxFingerprint: textFlag('The fingerprint of a self-signed Proxmox certificate', 'SHA256'),
      to: textFlag('The cluster file to write, or - for standard output (default: cluster.yaml)', 'FILE'),
      secretsTo: textFlag('The secrets bundle to write (default: secrets.sops.yaml next to the cluster file)', 'FILE'),
      age,
      ownKey,
      force: importFlags.force,
      ...worldFlag,
      ...outputFlag,
    },
    aliases: { o: 'output', e: 'endpoints', n: 'nodes' },
  },
  docs: docsOf(
    'Create a cluster file and secrets bundle from a running cluster',
    'Ichor finds the nodes through Talos discovery, etcd and Kubernetes, and reads each node’s machine config, image, MAC and system disk. Settings that nodes share become classes.',
    'Secrets are encrypted for the keys in .sops.yaml or --age. The nodes are not changed.',
  ),
});

const talhelperCommand = buildCommand<ImportTalhelperFlags, [string?], IchorContext>({
  loader: async () => (await import('./import-talhelper.run.ts')).runImportTalhelper,
  parameters: {
    flags: {
      ...projectFlags,
      envFile: listFlag('Variable files, as for `talhelper genconfig --env-file` (default: talenv.yaml …)'),
      secretFile: listFlag('Secret files, as for `talhelper genconfig --secret-file` (default: talsecret.yaml …)'),
    },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        {
          brief: 'talconfig.yaml or its directory (default: the current directory)',
          parse: String,
          optional: true,
          placeholder: 'PATH',
        },
      ],
    },
  },
  docs: docsOf(
    'Convert a talhelper project',
    'Ichor reads talconfig.yaml, talenv files, patches and manifests as talhelper does, and decrypts SOPS files with your key. The new file refers to your patch files and to talsecret.sops.yaml.',
    'Ichor then compares its machine configs with talhelper’s, and explains each difference.',
    IMPORT_RESULTS,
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
          brief: 'topf.yaml or its directory (default: the current directory)',
          parse: String,
          optional: true,
          placeholder: 'PATH',
        },
      ],
    },
  },
  docs: docsOf(
    'Convert a topf project',
    'Ichor reads topf.yaml and its patches as topf does, and decrypts SOPS files with your key. The new file refers to your patch files and secrets bundle, and contains the rendered templates.',
    'Other encrypted values are written to variables.sops.yaml, and `env` and `ref+…` become secret references. The project’s programs are never run.',
    IMPORT_RESULTS,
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
    'Ichor reads controlplane.yaml, worker.yaml, NAME.yaml, and the output of `talosctl get machineconfig -o yaml`. Differences between nodes become per-node patches. Secrets are left out of the cluster file. Use --secrets-to to extract them.',
    IMPORT_RESULTS,
  ),
});

const nodesCommand = buildCommand<ImportFlags, [string], IchorContext>({
  loader: async () => (await import('./import-nodes.run.ts')).runImportNodes,
  parameters: {
    flags: importFlags,
    aliases: { o: 'output' },
    positional: { kind: 'tuple', parameters: [{ brief: 'The nodes.json', parse: String, placeholder: 'FILE' }] },
  },
  docs: docsOf('Convert a nodes.json with each machine’s name, role, address and MAC', IMPORT_RESULTS),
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
          placeholder: 'DIR',
        },
      ],
    },
  },
  docs: docsOf(
    'Convert the groups, profiles and machine configs of matchbox',
    'Each group with a MAC, UUID or serial number becomes a node, with the Talos version and kernel arguments of its profile. Configs under assets/ are converted as by `ichor import talosctl`.',
    'Machines then wait in maintenance mode instead of fetching a config. `ichor export netboot --for matchbox` writes the groups and profiles for that.',
    IMPORT_RESULTS,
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
          brief: 'The output of `terraform show -json`, or - for standard input',
          parse: String,
          placeholder: 'state.json',
        },
      ],
    },
  },
  docs: docsOf(
    'Convert the state of Terraform’s siderolabs/talos provider',
    'Terraform keeps managing Proxmox VMs, and the cluster file only describes them. To stop Terraform from changing the nodes, run the `terraform state rm` commands that Ichor prints, and delete the resources that it lists.',
    'The state contains the cluster’s secrets, so pipe it in or delete the JSON file afterwards.',
    IMPORT_RESULTS,
  ),
});

const liveCommand = buildCommand<ImportLiveFlags, [string, ...string[]], IchorContext>({
  loader: async () => (await import('./import-live.run.ts')).runImportLive,
  parameters: {
    flags: {
      ...fileFlag,
      dryRun: { kind: 'boolean', brief: 'Show the changes without writing them', default: false },
      ...worldFlag,
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'array',
      parameter: {
        brief:
          'The node, followed by the settings to import as the plan shows them (default: all that are missing from the cluster file)',
        parse: String,
        placeholder: 'NODE SETTING',
      },
      minimum: 1,
    },
  },
  docs: docsOf(
    'Copy manual changes on a node into the cluster file',
    'Each setting becomes a patch for that node. Ichor never writes secrets to the file. It lists them so that you can add secret references.',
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
