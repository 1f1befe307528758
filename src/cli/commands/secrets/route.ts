/** `ichor secrets …`: generates, imports, checks, encrypts and decrypts the bundle and other secret files. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../../commands.ts';
import type { IchorContext } from '../../context.ts';
import { docsOf } from '../../docs.ts';
import {
  fileFlag,
  outputFlag,
  recipientFlag,
  worldFlag,
  type FileFlags,
  type OutputFlags,
  type WorldFlags,
} from '../../flags.ts';
import type { FromNodeFlags } from './from-node.ts';

const plaintextFlag = { kind: 'boolean', brief: 'Write the bundle unencrypted', default: false } as const;
const fileArgument = {
  kind: 'tuple',
  parameters: [{ brief: 'The secrets file', parse: String, placeholder: 'FILE' }],
} as const;
const text = (brief: string, placeholder: string) =>
  ({ kind: 'parsed', parse: String, brief, optional: true, placeholder }) as const;

export interface WriteFlags extends OutputFlags {
  readonly to?: string;
  readonly age?: readonly string[];
  readonly plaintext: boolean;
  readonly ownKey: boolean;
}

const writeFlags = {
  to: {
    kind: 'parsed',
    parse: String,
    brief: 'The file to create (default: `secrets` in cluster.yaml, or secrets.sops.yaml)',
    optional: true,
    placeholder: 'FILE',
  },
  age: recipientFlag,
  ownKey: { kind: 'boolean', brief: 'Encrypt for your own age key, creating one if needed', default: false },
  plaintext: plaintextFlag,
  ...outputFlag,
} as const;

export interface GenerateSecretsFlags extends WriteFlags {
  readonly talosVersion?: string;
}

const generate = buildCommand<GenerateSecretsFlags, [], IchorContext>({
  loader: async () => (await import('./bundle.run.ts')).runGenerateSecrets,
  parameters: {
    flags: {
      ...writeFlags,
      talosVersion: text('The cluster’s initial Talos version (default: from cluster.yaml, or the newest)', 'vX.Y.Z'),
    },
    aliases: { o: 'to' },
  },
  docs: docsOf(
    'Generate the secrets of a new cluster, encrypted with SOPS',
    'The file uses the same format as `talosctl gen secrets` and talhelper. Run this only once, for a new cluster. A running cluster rejects new secrets.',
  ),
});

export interface ImportSecretsFlags extends WriteFlags, FromNodeFlags {
  readonly fromNode?: string;
  readonly fromControlplaneConfig?: string;
  readonly fromKubernetesPki?: string;
  readonly fromTerraform?: string;
  readonly fromBundle?: string;
  readonly talosVersion?: string;
}

const importCommand = buildCommand<ImportSecretsFlags, [], IchorContext>({
  loader: async () => (await import('./bundle.run.ts')).runImportSecrets,
  parameters: {
    flags: {
      fromNode: text('A running control plane, read with an os:admin talosconfig', 'HOST'),
      fromControlplaneConfig: text(
        "A control plane's machine config, or the output of `talosctl get machineconfig -o yaml`",
        'FILE',
      ),
      fromKubernetesPki: text('A directory like /etc/kubernetes/pki', 'DIR'),
      fromTerraform: text('Terraform output that contains the Talos provider’s machine_secrets', 'FILE'),
      fromBundle: text('A secrets bundle from talosctl or talhelper', 'FILE'),
      ...writeFlags,
      talosVersion: text(
        'With --from-kubernetes-pki: the cluster’s initial Talos version (default: from cluster.yaml, or the newest)',
        'vX.Y.Z',
      ),
      talosconfig: text('With --from-node: the talosconfig (default: $TALOSCONFIG or ~/.talos/config)', 'FILE'),
      context: text('With --from-node: the talosconfig context (default: the current one)', 'NAME'),
      world: worldFlag.world,
    },
    aliases: { o: 'to' },
  },
  docs: docsOf(
    'Import the secrets of an existing cluster',
    'If the source is incomplete, Ichor lists the missing secrets and writes nothing. A worker cannot be the source, because it has no CA keys.',
  ),
});

const check = buildCommand<OutputFlags & { readonly git: boolean; readonly staged: boolean }, [string?], IchorContext>({
  loader: async () => (await import('./check.run.ts')).runCheckSecrets,
  parameters: {
    flags: {
      git: {
        kind: 'boolean',
        brief: 'Search the whole repository and its history for unencrypted secrets',
        default: false,
      },
      staged: {
        kind: 'boolean',
        brief: 'Search only the staged changes, for a pre-commit hook',
        default: false,
      },
      ...outputFlag,
    },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'A bundle to check', parse: String, optional: true, placeholder: 'FILE' }],
    },
  },
  docs: docsOf(
    'Check a secrets bundle, or search Git for unencrypted secrets',
    'Ichor also compares the recipients of encrypted files with .sops.yaml. Exit code 0: no errors. 1: errors were found.',
  ),
});

export interface CipherFlags {
  readonly age?: readonly string[];
}

const encrypt = buildCommand<CipherFlags, [string], IchorContext>({
  loader: async () => (await import('./cipher.run.ts')).runEncrypt,
  parameters: {
    flags: {
      age: {
        ...recipientFlag,
        brief: 'The age public keys to encrypt for (default: those in .sops.yaml, or those of the secrets bundle)',
      },
    },
    positional: fileArgument,
  },
  docs: { brief: 'Encrypt a file in place: YAML with SOPS, other files except JSON and .env with age' },
});

const decrypt = buildCommand<{ readonly to?: string }, [string], IchorContext>({
  loader: async () => (await import('./cipher.run.ts')).runDecrypt,
  parameters: {
    flags: { to: text('Write here (mode 0600) instead of standard output', 'FILE') },
    aliases: { o: 'to' },
    positional: fileArgument,
  },
  docs: { brief: 'Decrypt a file' },
});

const rotate = buildCommand<CipherFlags, [string], IchorContext>({
  loader: async () => (await import('./cipher.run.ts')).runRotate,
  parameters: {
    flags: {
      age: { ...recipientFlag, brief: 'The age public keys to encrypt for (default: the file’s current recipients)' },
    },
    positional: fileArgument,
  },
  docs: {
    brief: 'Re-encrypt a file with a new data key',
    fullDescription:
      'Re-encrypt a file with a new data key.\n\nThe secrets in it stay the same. If the bundle has leaked, `ichor rotate all` replaces them in the cluster.',
  },
});

const recipients = buildCommand<CipherFlags, [string], IchorContext>({
  loader: async () => (await import('./cipher.run.ts')).runRecipients,
  parameters: { flags: { age: recipientFlag }, positional: fileArgument },
  docs: { brief: 'Change which keys can decrypt a SOPS file' },
});

const set = buildCommand<Record<never, never>, [string, string], IchorContext>({
  loader: async () => (await import('./cipher.run.ts')).runSet,
  parameters: {
    positional: {
      kind: 'tuple',
      parameters: [
        { brief: 'The SOPS file, which is created if needed', parse: String, placeholder: 'FILE' },
        { brief: 'The path of the value, such as tailscale.authKey', parse: String, placeholder: 'KEY' },
      ],
    },
  },
  docs: { brief: 'Set one value of a SOPS file from standard input' },
});

export interface SaveFlags extends FileFlags, WorldFlags {
  readonly age?: readonly string[];
}

const save = buildCommand<SaveFlags, [], IchorContext>({
  loader: async () => (await import('./save.run.ts')).runSave,
  parameters: { flags: { ...fileFlag, age: recipientFlag, ...worldFlag }, aliases: { f: 'file' } },
  docs: docsOf(
    'Save the Secrets that must outlive the cluster, encrypted with SOPS',
    'Ichor saves the Secrets listed under `keep.secrets`. In a new cluster, `ichor apply` restores them before GitOps starts.',
  ),
});

export const secretsRoutes = buildRouteMap({
  routes: { generate, import: importCommand, check, encrypt, decrypt, set, rotate, recipients, save },
  docs: { brief: BRIEFS.secrets },
});
