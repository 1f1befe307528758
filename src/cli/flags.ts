/** Flags that several commands share. The argument parser (stricli) has no global flags, so each command spreads these into its own. */
import { IchorError } from '../base/errors.ts';
import { DNS_NAME, parseIp } from '../spec/ip.ts';
import type { At } from '../app/nodes/access.ts';

export type OutputFormat = 'text' | 'json';

export const outputFlag = {
  output: { kind: 'enum', values: ['text', 'json'], brief: 'Output format', default: 'text' },
} as const;

export interface OutputFlags {
  readonly output: OutputFormat;
}

export const verboseFlag = {
  verbose: {
    kind: 'boolean',
    brief: "Show every step and its reason, the cluster file's warnings, and every event",
    default: false,
  },
} as const;

export interface VerboseFlags {
  readonly verbose: boolean;
}

export const fileFlag = {
  file: {
    kind: 'parsed',
    parse: String,
    brief: 'The cluster file (default: ./cluster.yaml)',
    optional: true,
    placeholder: 'cluster.yaml',
  },
} as const;

export interface FileFlags {
  readonly file?: string;
}

export const talosconfigFlags = {
  talosconfig: {
    kind: 'parsed',
    parse: String,
    brief: 'Connect with this os:admin talosconfig, without a cluster file',
    optional: true,
    placeholder: 'FILE',
  },
  context: {
    kind: 'parsed',
    parse: String,
    brief: 'With --talosconfig: the context to use (default: the current one)',
    optional: true,
    placeholder: 'NAME',
  },
  endpoints: {
    kind: 'parsed',
    parse: String,
    brief: 'With --talosconfig: override its endpoints',
    optional: true,
    variadic: ',',
    placeholder: 'ADDRESS',
  },
} as const;

export interface TalosconfigFlags {
  readonly talosconfig?: string;
  readonly context?: string;
  readonly endpoints?: readonly string[];
}

export const accessFlags = {
  ...talosconfigFlags,
  talosconfig: {
    ...talosconfigFlags.talosconfig,
    brief: 'Connect with this talosconfig, without a cluster file or age key',
  },
  kubeconfig: {
    kind: 'parsed',
    parse: String,
    brief: 'With --talosconfig: a read-only kubeconfig, so that the os:reader role is enough',
    optional: true,
    placeholder: 'FILE',
  },
} as const;

export interface AccessFlags extends TalosconfigFlags {
  readonly kubeconfig?: string;
}

export const nodeFlag = {
  node: {
    kind: 'parsed',
    parse: String,
    brief: 'Limit the command to these nodes, by name or address',
    optional: true,
    variadic: ',',
    placeholder: 'NAME',
  },
} as const;

export interface NodeFlags {
  readonly node?: readonly string[];
}

export const worldFlag = {
  world: {
    kind: 'parsed',
    parse: String,
    brief: 'Run against simulated machines, using this file from `ichor sim` (default: $ICHOR_WORLD)',
    optional: true,
    placeholder: 'FILE',
  },
  at: {
    kind: 'parsed',
    parse: parseAt,
    brief: 'Reach a node at this address instead of the one in the cluster file',
    optional: true,
    variadic: ',',
    placeholder: 'NODE=IP',
  },
} as const;

export interface WorldFlags {
  readonly world?: string;
  readonly at?: readonly At[];
}

/** Flags for commands that use `--confirm` only to allow submitting schematics to a public Image Factory. */
export interface PublishFlags {
  readonly confirm?: readonly string[];
}

export const publishFlag = {
  confirm: {
    kind: 'parsed',
    parse: String,
    brief: 'Allow sending schematics that contain addresses or secrets to this public Image Factory',
    optional: true,
    variadic: ',',
    placeholder: 'publish:HOST',
  },
} as const;

/** `cp-1=192.168.1.50` */
export function parseAt(text: string): At {
  const [node, host, ...rest] = text.split('=');
  if (!node || !host || rest.length > 0 || (parseIp(host) === undefined && !DNS_NAME.test(host)))
    throw new IchorError('invalid-input', `expected NODE=IP or NODE=DNS-NAME, got "${text}"`);
  return { node, host };
}

export const recipientFlag = {
  kind: 'parsed',
  parse: String,
  brief: 'The age public keys to encrypt for (default: those in .sops.yaml)',
  optional: true,
  variadic: ',',
  placeholder: 'age1…',
} as const;
