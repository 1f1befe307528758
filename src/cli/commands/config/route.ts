/** `ichor config …`: machine config tools that need no cluster file. Flags have the same names as in talosctl. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { NEWEST } from '../../../catalog/versions.ts';
import { BRIEFS } from '../../commands.ts';
import type { IchorContext } from '../../context.ts';
import { tagOf } from '../../../catalog/version.ts';
import { docsOf } from '../../docs.ts';
import { outputFlag, type OutputFlags } from '../../flags.ts';

const text = (brief: string, placeholder: string) =>
  ({ kind: 'parsed', parse: String, brief, optional: true, placeholder }) as const;
const texts = (brief: string, placeholder: string) =>
  ({ kind: 'parsed', parse: String, brief, optional: true, variadic: true, placeholder }) as const;
const talosFlag = {
  kind: 'parsed',
  parse: String,
  brief: 'The Talos version whose rules to use',
  default: tagOf(NEWEST.patch),
  placeholder: 'vX.Y.Z',
} as const;

export interface GenerateFlags {
  readonly withSecrets?: string;
  readonly talos?: string;
  readonly talosVersion?: string;
  readonly kubernetesVersion?: string;
  readonly installDisk: string;
  readonly installImage?: string;
  readonly additionalSans?: readonly string[];
  readonly dnsDomain?: string;
  readonly configPatch?: readonly string[];
  readonly configPatchControlPlane?: readonly string[];
  readonly configPatchWorker?: readonly string[];
  readonly registryMirror?: readonly string[];
  readonly withClusterDiscovery: boolean;
  readonly withKubespan: boolean;
  readonly skipK8sEtcd: boolean;
  readonly output?: string;
  readonly outputDir?: string;
  readonly outputTypes?: readonly string[];
  readonly withDocs: boolean;
  readonly withExamples: boolean;
  readonly version: 'v1alpha1';
  readonly force: boolean;
}

const generate = buildCommand<GenerateFlags, [string, string], IchorContext>({
  loader: async () => (await import('./generate.run.ts')).runGenerate,
  parameters: {
    flags: {
      withSecrets: text('Use this secrets bundle instead of generating new secrets', 'FILE'),
      talos: text('The talosctl version whose output to match (default: same as --talos-version)', 'vX.Y.Z'),
      talosVersion: text(
        `Talos version that the machines run; it may be older than --talos (default ${tagOf(NEWEST.patch)})`,
        'vX.Y.Z',
      ),
      kubernetesVersion: text('Kubernetes version (default: as in talosctl)', 'vX.Y.Z'),
      installDisk: {
        kind: 'parsed',
        parse: String,
        brief: 'Disk to install on',
        default: '/dev/sda',
        placeholder: 'DEVICE',
      },
      installImage: text('Installer image (default: as in talosctl)', 'REF'),
      additionalSans: { ...texts('Additional SANs for the API server certificates', 'NAME'), variadic: ',' },
      dnsDomain: text('DNS domain of the cluster (default cluster.local)', 'DOMAIN'),
      configPatch: texts('Patch for all machines, inline or as @file', 'PATCH'),
      configPatchControlPlane: texts('Patch for control planes', 'PATCH'),
      configPatchWorker: texts('Patch for workers', 'PATCH'),
      registryMirror: { ...texts('Mirror of a registry', 'HOST=URL'), variadic: ',' },
      withClusterDiscovery: { kind: 'boolean', brief: 'Enable cluster discovery', default: true },
      withKubespan: { kind: 'boolean', brief: 'Enable KubeSpan', default: false },
      skipK8sEtcd: { kind: 'boolean', brief: 'Omit Kubernetes and etcd (Talos 1.14)', default: false },
      output: text(
        'Directory for controlplane.yaml, worker.yaml and talosconfig (default .). With a single --output-types value: a file path, or - for standard output',
        'PATH',
      ),
      outputDir: text('Output directory. Unlike --output, it is never treated as a file path', 'DIR'),
      outputTypes: { ...texts('The files to generate: controlplane, worker, talosconfig', 'TYPE'), variadic: ',' },
      withDocs: {
        kind: 'boolean',
        brief: 'Explain each field in comments (not supported; use talosctl)',
        default: false,
      },
      withExamples: {
        kind: 'boolean',
        brief: 'Add examples in comments (not supported; use talosctl)',
        default: false,
      },
      version: { kind: 'enum', values: ['v1alpha1'], brief: 'Version of the config format', default: 'v1alpha1' },
      force: { kind: 'boolean', brief: 'Overwrite existing files', default: false },
    },
    aliases: { o: 'output', t: 'outputTypes', f: 'force' },
    positional: {
      kind: 'tuple',
      parameters: [
        { brief: 'Name of the cluster', parse: String, placeholder: 'NAME' },
        { brief: 'https://HOST:6443', parse: String, placeholder: 'ENDPOINT' },
      ],
    },
  },
  docs: {
    brief: 'Generate machine configs and a talosconfig, as `talosctl gen config` does',
  },
});

export interface PatchFlags {
  readonly patch: readonly string[];
  readonly talos: string;
  readonly output?: string;
}

const patch = buildCommand<PatchFlags, [string], IchorContext>({
  loader: async () => (await import('./patch.run.ts')).runPatch,
  parameters: {
    flags: {
      patch: {
        kind: 'parsed',
        parse: String,
        brief: 'A patch, inline or as @file. Repeat the flag to apply several in order',
        variadic: true,
        placeholder: 'PATCH',
      },
      talos: talosFlag,
      output: text('Write here instead of standard output', 'FILE'),
    },
    aliases: { p: 'patch', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'The machine config, or - for standard input', parse: String, placeholder: 'FILE' }],
    },
  },
  docs: {
    brief: 'Patch a machine config as talosctl does, and warn of lost or duplicated values',
  },
});

export interface ValidateFlags extends OutputFlags {
  readonly mode: 'metal' | 'cloud' | 'container';
  readonly talos: string;
  readonly strict: boolean;
}

const validate = buildCommand<ValidateFlags, [string], IchorContext>({
  loader: async () => (await import('./validate.run.ts')).runValidate,
  parameters: {
    flags: {
      mode: {
        kind: 'enum',
        values: ['metal', 'cloud', 'container'],
        brief: 'The kind of platform that the machine runs on',
        default: 'metal',
      },
      talos: talosFlag,
      strict: { kind: 'boolean', brief: 'Treat warnings as errors, like `talosctl validate --strict`', default: false },
      ...outputFlag,
    },
    aliases: { m: 'mode', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'The machine config, or - for standard input', parse: String, placeholder: 'FILE' }],
    },
  },
  docs: docsOf('Validate a machine config for a Talos version', 'Exit code 0: valid. 1: invalid.'),
});

export interface MigrateFlags extends OutputFlags {
  readonly from: string;
  readonly to: string;
  readonly links: boolean;
  readonly write: boolean;
  /** True if the whole patch is for control planes. */
  readonly controlPlanes: boolean;
}

const migrate = buildCommand<MigrateFlags, [string], IchorContext>({
  loader: async () => (await import('./migrate.run.ts')).runMigrate,
  parameters: {
    flags: {
      from: {
        kind: 'parsed',
        parse: String,
        brief: 'Talos version that the file was written for',
        default: 'v1.11',
        placeholder: 'vX.Y',
      },
      to: {
        kind: 'parsed',
        parse: String,
        brief: 'Talos version to migrate to',
        default: tagOf(NEWEST.patch),
        placeholder: 'vX.Y',
      },
      links: {
        kind: 'boolean',
        brief: 'Also convert network interfaces to link documents. This disables default DHCP on all links',
        default: false,
      },
      controlPlanes: {
        kind: 'boolean',
        brief: 'Keep the patch in one file, because it is only used for control planes',
        default: false,
      },
      write: { kind: 'boolean', brief: 'Update the file instead of showing a diff', default: false },
      ...outputFlag,
    },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'A patch or machine config, or - for standard input', parse: String, placeholder: 'FILE' }],
    },
  },
  docs: docsOf(
    'Migrate a patch or config to a newer Talos, keeping its comments',
    'Ichor shows a diff unless you pass --write. Settings that only control planes accept are moved to FILE.controlplane.yaml.',
    'Exit code 0: no changes are needed, or they were written. 2: changes are needed.',
  ),
});

export const configRoutes = buildRouteMap({
  routes: { generate, patch, validate, migrate },
  docs: { brief: BRIEFS.config },
});
