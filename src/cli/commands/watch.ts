/** `ichor watch`: a service that polls clusters. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { accessFlags, worldFlag, type AccessFlags, type WorldFlags } from '../flags.ts';
import { viewFlags, type ViewFlags } from '../view-flags.ts';
import { parseInterval } from './status.ts';
import { unattendedFlags, type UnattendedFlags } from './watch-apply.ts';

export interface WatchFlags extends Pick<WorldFlags, 'world'>, AccessFlags, UnattendedFlags, ViewFlags {
  readonly listen: string;
  readonly interval: number;
  readonly timeout: number;
  readonly webhook?: readonly string[];
  readonly heartbeat?: string;
  readonly testAlert: boolean;
  readonly alertAfter: number;
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
}

export const watchCommand = buildCommand<WatchFlags, string[], IchorContext>({
  loader: async () => (await import('./watch.run.ts')).runWatch,
  parameters: {
    flags: {
      ...accessFlags,
      listen: {
        kind: 'parsed',
        parse: String,
        brief: 'The address and port for /metrics, /healthz and the web view',
        default: '127.0.0.1:9750',
        placeholder: 'IP:PORT',
      },
      interval: {
        kind: 'parsed',
        parse: parseInterval,
        brief: 'The time between polls of a cluster',
        default: '30',
        placeholder: 'SECONDS',
      },
      timeout: {
        kind: 'parsed',
        parse: parseInterval,
        brief: 'The time limit for one poll',
        default: '300',
        placeholder: 'SECONDS',
      },
      webhook: {
        kind: 'parsed',
        parse: String,
        brief: 'Send alerts to the URL in env:NAME or file:PATH. KIND is json, slack, ntfy or alertmanager',
        optional: true,
        variadic: true,
        placeholder: 'KIND=SOURCE',
      },
      heartbeat: {
        kind: 'parsed',
        parse: String,
        brief:
          'Request the URL in env:NAME or file:PATH after each successful poll, unless an alert cannot be delivered',
        optional: true,
        placeholder: 'SOURCE',
      },
      testAlert: {
        kind: 'boolean',
        brief: 'Send a test alert to every webhook, and exit',
        default: false,
        withNegated: false,
      },
      alertAfter: {
        kind: 'parsed',
        parse: (text) => (text === '0' ? 0 : parseInterval(text)),
        brief: 'How long a problem must last before an alert fires',
        default: '120',
        placeholder: 'SECONDS',
      },
      logLevel: { kind: 'enum', values: ['debug', 'info', 'warn', 'error'], brief: 'The log level', default: 'info' },
      ...unattendedFlags,
      ...viewFlags,
      world: worldFlag.world,
    },
    positional: {
      kind: 'array',
      parameter: {
        brief: 'Cluster files, or directories that contain them (default: cluster.yaml)',
        parse: String,
        placeholder: 'cluster.yaml',
      },
    },
  },
  docs: docsOf(
    BRIEFS.watch,
    'Ichor monitors health, drift, certificates and backups, takes scheduled backups, and reloads files when they change.',
    'With --talosconfig, Ichor reports no drift and takes no backups.',
    'The service logs one JSON object per line to standard output, and exits with code 0 when you stop it.',
  ),
});
