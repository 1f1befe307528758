/** `ichor kubeconfig` and `ichor talosconfig`: client configs, made from the cluster's secrets and merged into the user's own. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import { fileArgument, withFileArgument } from '../file-argument.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, type FileFlags, type OutputFlags } from '../flags.ts';
import { REPLACING_CONTEXTS } from '../shared-help.ts';

export interface ClientConfigFlags extends FileFlags, OutputFlags {
  readonly print: boolean;
  readonly to?: string;
  readonly days?: number;
  readonly replace: boolean;
}

export interface KubeconfigFlags extends ClientConfigFlags {
  readonly controlPlanes: boolean;
  readonly group?: readonly string[];
  readonly user?: string;
}

export interface TalosconfigFlags extends ClientConfigFlags {
  readonly role?: readonly string[];
}

function parseDays(text: string): number {
  const days = Number(text);
  if (!Number.isInteger(days) || days < 1) throw new Error(`expected a whole number of days, got "${text}"`);
  return days;
}

const flags = {
  ...fileFlag,
  print: { kind: 'boolean', brief: 'Print the config instead of merging it into a file', default: false },
  to: {
    kind: 'parsed',
    parse: String,
    brief: 'The file to merge into, or - for standard output (default: your own config)',
    optional: true,
    placeholder: 'FILE',
  },
  days: {
    kind: 'parsed',
    parse: parseDays,
    brief: 'How long the client certificate is valid (default 365)',
    optional: true,
    placeholder: 'DAYS',
  },
  replace: {
    kind: 'boolean',
    brief: 'Replace an existing entry of the same name, even if its CA differs',
    default: false,
  },
  ...outputFlag,
} as const;

export const kubeconfigCommand = buildCommand<KubeconfigFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./kubeconfig.run.ts')).runKubeconfig),
  parameters: {
    flags: {
      ...flags,
      group: {
        kind: 'parsed',
        parse: String,
        brief: 'Use these RBAC groups instead of admin rights',
        optional: true,
        variadic: ',',
        placeholder: 'GROUP',
      },
      user: {
        kind: 'parsed',
        parse: String,
        brief: 'The user name for RBAC and the audit log (default: the name of --group)',
        optional: true,
        placeholder: 'NAME',
      },
      controlPlanes: {
        kind: 'boolean',
        brief: 'Add a context for each control plane, to use when the endpoint is down',
        default: false,
      },
    },
    aliases: { f: 'file', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    BRIEFS.kubeconfig,
    'Ichor creates the credentials from the secrets bundle, merges the context into $KUBECONFIG or ~/.kube/config, and switches to it. With --group or --user, the context is called USER@CLUSTER and your current context does not change.',
    REPLACING_CONTEXTS,
  ),
});

export const talosconfigCommand = buildCommand<TalosconfigFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./kubeconfig.run.ts')).runTalosconfig),
  parameters: {
    flags: {
      ...flags,
      role: {
        kind: 'parsed',
        parse: String,
        brief: 'The Talos roles to grant, such as os:reader (default os:admin)',
        optional: true,
        variadic: ',',
        placeholder: 'ROLE',
      },
    },
    aliases: { f: 'file', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    BRIEFS.talosconfig,
    'Ichor creates the credentials from the secrets bundle, merges the context into $TALOSCONFIG or ~/.talos/config, and switches to it. The endpoints are the control planes, never the VIP. With --role, the context is called ROLE@CLUSTER and your current context does not change.',
    REPLACING_CONTEXTS,
  ),
});
