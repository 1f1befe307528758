/** `ichor export …`: plain machine configs for use without Ichor, and files for other tools. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { ROUTERS, type Router } from '../../netboot/existing/reservations.ts';
import { BALANCERS, type Balancer } from '../../render/balancer.ts';
import { INSTRUCTION_FORMATS, type InstructionFormat } from '../../render/instructions.ts';
import { BRIEFS } from '../commands.ts';
import { fileArgument, withFileArgument } from '../file-argument.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { alerts, dashboard } from './export-monitoring.ts';
import { deployment } from './export-deployment.ts';
import {
  fileFlag,
  nodeFlag,
  outputFlag,
  publishFlag,
  type FileFlags,
  type NodeFlags,
  type OutputFlags,
} from '../flags.ts';
import { renovate, workflow } from './export-renovate.ts';

export interface ExportFlags extends FileFlags, NodeFlags, OutputFlags {
  readonly to: string;
}

const configs = buildCommand<ExportFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./export.run.ts')).runExport),
  parameters: {
    flags: {
      ...fileFlag,
      ...nodeFlag,
      to: {
        kind: 'parsed',
        parse: String,
        brief: 'The output directory. The files contain secrets and get mode 0600',
        placeholder: 'DIR',
      },
      ...outputFlag,
    },
    aliases: { f: 'file', n: 'node', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Write one plain machine config per node, for use without Ichor',
    'Ichor writes NODE.yaml for `talosctl apply-config`, and a README.md that explains how to continue with talosctl. The secrets bundle is already in talosctl’s format.',
  ),
});

export interface ExportNetbootFlags extends FileFlags, NodeFlags, OutputFlags {
  readonly to: string;
  readonly server?: string;
  readonly tftp?: string;
  readonly for: 'http' | 'matchbox';
  readonly download: boolean;
  readonly confirm?: readonly string[];
  readonly configServer?: string;
}

const netboot = buildCommand<ExportNetbootFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./export-netboot.run.ts')).runExportNetboot),
  parameters: {
    flags: {
      ...fileFlag,
      ...nodeFlag,
      to: { kind: 'parsed', parse: String, brief: 'The output directory', placeholder: 'DIR' },
      server: {
        kind: 'parsed',
        parse: String,
        brief: 'The URL at which machines reach the directory (default: `boot.server`)',
        optional: true,
        placeholder: 'http://HOST:PORT',
      },
      tftp: {
        kind: 'parsed',
        parse: String,
        brief: 'IPv4 address of the TFTP server, if it is not the host of --server',
        optional: true,
        placeholder: 'IP',
      },
      for: {
        kind: 'enum',
        values: ['http', 'matchbox'],
        brief: 'The server for the directory: any HTTP server, or matchbox (groups and profiles)',
        default: 'http',
      },
      download: {
        kind: 'boolean',
        brief: 'Also download kernels and initramfs, and use the factory’s kernel arguments',
        default: false,
      },
      ...publishFlag,
      configServer: {
        kind: 'parsed',
        parse: String,
        brief:
          'Make machines fetch their configs from this `ichor serve config`, instead of waiting in maintenance mode',
        optional: true,
        placeholder: 'https://HOST:PORT',
      },
      ...outputFlag,
    },
    aliases: { f: 'file', n: 'node', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Write netboot files for your own HTTP and DHCP servers',
    'Ichor writes an iPXE script for each MAC (or matchbox groups and profiles), and configs for dnsmasq, ISC dhcpd and Kea. README.md explains where each file goes.',
    'The files contain no machine configs or secrets. Machines wait in maintenance mode for `ichor apply`, or fetch their config from --config-server.',
    'Ichor removes its own outdated files from the directory, and leaves other files alone.',
  ),
});

export interface ExportBalancerFlags extends FileFlags, OutputFlags {
  readonly for: Balancer;
}

const balancer = buildCommand<ExportBalancerFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./export-balancer.run.ts')).runExportBalancer),
  parameters: {
    flags: {
      ...fileFlag,
      for: { kind: 'enum', values: BALANCERS, brief: 'The load balancer', default: 'haproxy' },
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Print an HAProxy or nginx config for the Kubernetes API',
    'Use this if the endpoint is an external load balancer (`outside`). The backends are the control planes in the cluster file, so export the config again before a control plane joins and after one leaves. The config contains no secrets.',
  ),
});

export interface ExportReservationsFlags extends FileFlags, OutputFlags {
  readonly for: Router;
}

const reservations = buildCommand<ExportReservationsFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./export-reservations.run.ts')).runExportReservations),
  parameters: {
    flags: {
      ...fileFlag,
      for: { kind: 'enum', values: ROUTERS, brief: 'The format', default: 'csv' },
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Print DHCP reservations for the nodes',
    'Nodes with a static address are included, so that your DHCP server does not lease their addresses to other devices. For ISC dhcpd and Kea, use `ichor export netboot`.',
  ),
});

export interface ExportGitOpsFlags extends FileFlags, OutputFlags {
  readonly to: string;
}

const gitops = buildCommand<ExportGitOpsFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./export-gitops.run.ts')).runExportGitOps),
  parameters: {
    flags: {
      ...fileFlag,
      to: { kind: 'parsed', parse: String, brief: 'The output directory', placeholder: 'DIR' },
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Write files to install the GitOps tool by hand',
    'Ichor writes the values or manifests that `ichor apply` would install, the objects for the first sync, and an install script. The script reads secrets from environment variables.',
  ),
});

export interface ExportFeatureFlags extends FileFlags, OutputFlags {
  readonly to?: string;
}

const feature = buildCommand<ExportFeatureFlags, [string], IchorContext>({
  loader: async () => (await import('./export-feature.run.ts')).runExportFeature,
  parameters: {
    flags: {
      ...fileFlag,
      to: {
        kind: 'parsed',
        parse: String,
        brief: 'The output directory (default: print the files)',
        optional: true,
        placeholder: 'DIR',
      },
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'A feature of the cluster file', parse: String, placeholder: 'FEATURE' }],
    },
  },
  docs: docsOf(
    'Write a feature’s manifests or values for kubectl, Helm, Argo CD or Flux',
    'The files are generated from the cluster file, and each begins with a comment on its purpose. The command installs nothing, and never overwrites a file that it did not write.',
  ),
});

export interface ExportInstructionsFlags extends FileFlags {
  readonly to?: string;
  readonly for: InstructionFormat;
  readonly append: boolean;
}

const instructions = buildCommand<ExportInstructionsFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./export-instructions.run.ts')).runExportInstructions),
  parameters: {
    flags: {
      ...fileFlag,
      to: {
        kind: 'parsed',
        parse: String,
        brief: 'The file to write (default: print it)',
        optional: true,
        placeholder: 'AGENTS.md',
      },
      for: {
        kind: 'enum',
        values: INSTRUCTION_FORMATS,
        brief: 'The format. The copilot and cursor formats include front matter',
        default: 'agents',
      },
      append: { kind: 'boolean', brief: 'Append to a file that Ichor did not write', default: false },
    },
    aliases: { f: 'file' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Write a page about this cluster for colleagues and coding agents',
    'The page covers how to work with Talos, the commands to use, and the nodes. In an existing file, Ichor replaces only the section that it wrote. If the file has no such section, pass --append.',
  ),
});

/** The default subcommand exports plain machine configs. */
export const exportRoutes = buildRouteMap({
  routes: {
    configs,
    netboot,
    reservations,
    balancer,
    feature,
    gitops,
    instructions,
    alerts,
    dashboard,
    deployment,
    renovate,
    workflow,
  },
  defaultCommand: 'configs',
  docs: docsOf(BRIEFS.export, 'The default subcommand is `ichor export configs`.'),
});
