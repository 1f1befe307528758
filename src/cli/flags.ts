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
    brief: "Show every step of the plan with its reason, the file's warnings, and every event of a run",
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
    brief: 'The cluster file (default: cluster.yaml here)',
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
    brief: 'Read the cluster with this os:admin talosconfig, without a cluster file',
    optional: true,
    placeholder: 'FILE',
  },
  context: {
    kind: 'parsed',
    parse: String,
    brief: 'With --talosconfig: its context (default: the current one)',
    optional: true,
    placeholder: 'NAME',
  },
  endpoints: {
    kind: 'parsed',
    parse: String,
    brief: 'With --talosconfig: control planes to ask, instead of its endpoints',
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
    brief: 'Read the cluster with this talosconfig, without a cluster file',
  },
  kubeconfig: {
    kind: 'parsed',
    parse: String,
    brief: 'With --talosconfig: a read-only kubeconfig; the talosconfig then needs only os:reader',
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
    brief: 'Only these nodes, by name or address',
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
    brief: 'Use the simulated machines of this file from `ichor sim` (default: $ICHOR_WORLD)',
    optional: true,
    placeholder: 'FILE',
  },
  at: {
    kind: 'parsed',
    parse: parseAt,
    brief: 'A node’s current address, if it differs from the file',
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
    brief: 'Allow submitting schematics with addresses or secrets to this public Image Factory',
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
