/** `ichor serve …`: the boot server and the config server. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { IchorError } from '../../base/errors.ts';
import { parseDuration } from '../../talos/values/sizes.ts';
import { BRIEFS } from '../commands.ts';
import { fileArgument, withFileArgument } from '../file-argument.ts';
import type { IchorContext } from '../context.ts';
import { RECIPES } from '../terminal/service-recipe.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, type FileFlags, type OutputFlags } from '../flags.ts';

export interface ServeConfigFlags extends FileFlags, OutputFlags {
  readonly listen: string;
  readonly url?: string;
  readonly arm?: readonly string[];
  readonly for: number;
  readonly insecureHttp: boolean;
}

const armFlags = {
  arm: {
    kind: 'parsed',
    parse: String,
    brief: 'Arm these nodes: serve each its config once, without asking for approval',
    optional: true,
    variadic: ',',
    placeholder: 'NAME',
  },
  for: {
    kind: 'parsed',
    parse: parseWindow,
    brief: 'How long nodes stay armed',
    default: '30m',
    placeholder: 'TIME',
  },
} as const;

const config = buildCommand<ServeConfigFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./serve-config.run.ts')).runServeConfig),
  parameters: {
    flags: {
      ...fileFlag,
      listen: {
        kind: 'parsed',
        parse: String,
        brief: 'The address and port to listen on, which machines must be able to reach',
        placeholder: 'IP:PORT',
      },
      url: {
        kind: 'parsed',
        parse: String,
        brief: 'The URL that machines use, if it differs from --listen',
        optional: true,
        placeholder: 'https://HOST:PORT',
      },
      ...armFlags,
      insecureHttp: {
        kind: 'boolean',
        brief: 'Serve without TLS. Anyone on the network can then read the cluster’s keys',
        default: false,
      },
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Serve machine configs to machines that boot with `talos.config`',
    'On startup, Ichor prints the kernel arguments that point a machine at this server. They contain no secrets, and `ichor export netboot --config-server` writes them into boot scripts.',
    'Machines are matched to nodes by UUID, MAC and serial number. An armed node gets its config once, other nodes wait, and unknown machines never get one.',
    'While the server is running, you can type:',
    '  BCDF-GHJK                 give the machine that shows this code its config',
    '  maintenance BCDF-GHJK     send it to maintenance mode instead',
    '  arm NAME…                 arm these nodes',
    '',
    'You can stop the server with Ctrl-C at any time. Waiting machines continue when you restart it.',
  ),
});

export interface ServeNetbootFlags extends FileFlags, OutputFlags {
  readonly listen?: string;
  readonly ipxe?: string;
  readonly arm?: readonly string[];
  readonly for: number;
  readonly standalone: boolean;
  readonly configPort: number;
  readonly unknown: 'hold' | 'ignore';
  readonly addresses?: string;
  readonly matchbox?: string;
  readonly recipe?: (typeof RECIPES)[number];
  readonly confirm?: readonly string[];
}

const netboot = buildCommand<ServeNetbootFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./serve-netboot.run.ts')).runServeNetboot),
  parameters: {
    flags: {
      ...fileFlag,
      listen: {
        kind: 'parsed',
        parse: String,
        brief: 'The address and HTTP port to listen on (default: this computer’s address in the nodes’ subnet, 8080)',
        optional: true,
        placeholder: 'IP:PORT',
      },
      ipxe: {
        kind: 'parsed',
        parse: String,
        brief: 'The directory with undionly.kpxe, snponly.efi and arm64/snponly.efi (default: Debian’s)',
        optional: true,
        placeholder: 'DIR',
      },
      ...armFlags,
      standalone: {
        kind: 'boolean',
        brief: 'For a server on a separate computer: serve Talos to every node that does not boot from its disk',
        default: false,
      },
      configPort: {
        kind: 'parsed',
        parse: parsePort,
        brief: 'The TLS port at which armed nodes fetch their config',
        default: '8443',
        placeholder: 'PORT',
      },
      unknown: {
        kind: 'enum',
        values: ['hold', 'ignore'],
        brief: 'Whether to hold and list machines that are not in the cluster file, or ignore them',
        default: 'hold',
      },
      addresses: {
        kind: 'parsed',
        parse: String,
        brief:
          'Also act as the DHCP server on a network that has none. Unknown machines get an address from this range',
        optional: true,
        placeholder: 'FIRST-LAST',
      },
      matchbox: {
        kind: 'parsed',
        parse: String,
        brief: 'Serve this matchbox data directory. Its groups take precedence over the cluster file',
        optional: true,
        placeholder: 'DIR',
      },
      recipe: {
        kind: 'enum',
        values: RECIPES,
        brief: 'Print a systemd unit or container setup for this command, and exit',
        optional: true,
      },
      confirm: {
        kind: 'parsed',
        parse: String,
        brief: 'Submit schematics to this public Image Factory without asking',
        optional: true,
        variadic: ',',
        placeholder: 'publish:HOST',
      },
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Boot the cluster’s machines over the network with proxyDHCP, TFTP and HTTP',
    'Your DHCP server keeps assigning addresses. Ichor only tells BIOS and UEFI machines what to boot, using PXE or HTTP boot. The machines start Talos in memory and wait in maintenance mode for `ichor apply`. With --arm, they fetch their configs and install.',
    'The server needs your age key to ask the nodes whether they are installed. With --standalone, the key is needed only for --arm, and the firmware should try the disk first.',
    'The server listens on UDP 67, 69 and 4011 and TCP 8080, so it needs root, CAP_NET_BIND_SERVICE or systemd sockets (--recipe systemd). It logs each request and response.',
    'While the server is running, you can type:',
    '  machines                  show each machine’s boot progress',
    '  boot NAME…                netboot these installed nodes at their next start',
    '  reinstall NAME…           the same, and erase their disks first',
    '  arm NAME…                 arm these nodes (with --arm)',
  ),
});

export const serveRoutes = buildRouteMap({ routes: { config, netboot }, docs: docsOf(BRIEFS.serve) });

/** Parses a Talos duration such as `30m` or `1h30m` into milliseconds. */
function parseWindow(text: string): number {
  const ms = Number((parseDuration(text) ?? 0n) / 1_000_000n);
  if (ms > 0) return ms;
  throw new IchorError('invalid-input', `expected a time such as 30m or 2h, got "${text}"`);
}

function parsePort(text: string): number {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  if (port > 0 && port <= 65_535) return port;
  throw new IchorError('invalid-input', `expected a port such as 8443, got "${text}"`);
}
