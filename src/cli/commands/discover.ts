/** `ichor discover`: which machines answer on the network, and what they are. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import { fileArgument, withFileArgument } from '../file-argument.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';

export interface DiscoverFlags extends FileFlags, OutputFlags, WorldFlags {
  readonly subnet?: string;
  readonly write: boolean;
  readonly dryRun: boolean;
}

export const discoverCommand = buildCommand<DiscoverFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./discover.run.ts')).runDiscover),
  parameters: {
    flags: {
      ...fileFlag,
      subnet: {
        kind: 'parsed',
        parse: String,
        brief: 'The IPv4 subnet to scan (default: from the cluster file)',
        optional: true,
        placeholder: 'CIDR',
      },
      write: {
        kind: 'boolean',
        brief: 'Update the cluster file with the current addresses of `dhcp` and `reserved` nodes',
        default: false,
      },
      dryRun: { kind: 'boolean', brief: 'With --write: show the diff without writing it', default: false },
      ...worldFlag,
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    BRIEFS.discover,
    'Ichor connects once to the Talos API (TCP port 50000) at each address in the subnet. It lists machines without a config as "maintenance", and machines of another cluster as "foreign".',
    'Machines are matched to nodes by MAC, UUID or serial number. If you have no cluster file, pass --subnet. Large subnets, up to a /16, are scanned one /22 at a time until all nodes are found.',
    '--write also updates base files. It preserves static addresses, comments and ordering.',
  ),
});
