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
        brief: 'Scan this IPv4 subnet instead of that of the cluster file',
        optional: true,
        placeholder: 'CIDR',
      },
      write: {
        kind: 'boolean',
        brief: 'Update the cluster file with the current addresses of `dhcp` and `reserved` nodes',
        default: false,
      },
      dryRun: { kind: 'boolean', brief: 'With --write: show the diff, and write nothing', default: false },
      ...worldFlag,
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    BRIEFS.discover,
    'It connects once to the Talos API (TCP port 50000) of each address in the subnet. Machines without a config are listed as "maintenance", and those of another cluster as "foreign".',
    'Machines are matched to the nodes of the file by MAC, UUID or serial number. Without a file, pass --subnet. A large subnet is scanned one /22 at a time until all nodes are found, up to a /16.',
    '--write also updates base files, and keeps static addresses, comments and order.',
  ),
});
