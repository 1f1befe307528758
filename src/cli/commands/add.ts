/** `ichor add`: adds a node to the cluster file, for a machine that is in maintenance mode or has contacted the boot server. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';

export interface AddFlags extends FileFlags, OutputFlags, WorldFlags {
  readonly discover: boolean;
  readonly subnet?: string;
  readonly yes: boolean;
  readonly usedDisks: boolean;
  readonly mac?: string;
  readonly role?: 'worker' | 'controlplane';
  readonly class?: string;
  readonly address?: string;
  readonly disk?: string;
  readonly dryRun: boolean;
}

export const addCommand = buildCommand<AddFlags, [string?], IchorContext>({
  loader: async () => (await import('./add.run.ts')).runAdd,
  parameters: {
    flags: {
      ...fileFlag,
      mac: {
        kind: 'parsed',
        parse: String,
        brief: 'The machine to add (default: the only one waiting)',
        optional: true,
        placeholder: 'MAC',
      },
      role: {
        kind: 'enum',
        values: ['worker', 'controlplane'],
        brief: 'The node’s role (default: the role of its class, or worker)',
        optional: true,
      },
      class: {
        kind: 'parsed',
        parse: String,
        brief: 'The node’s class',
        optional: true,
        placeholder: 'NAME',
      },
      address: {
        kind: 'parsed',
        parse: String,
        brief: 'The node’s static address (default: its address in maintenance mode, or DHCP)',
        optional: true,
        placeholder: 'IP',
      },
      disk: {
        kind: 'parsed',
        parse: String,
        brief: 'The install disk: nvme, ssd, hdd, virtio, or a selector from `ichor discover`',
        optional: true,
        placeholder: 'DISK',
      },
      discover: {
        kind: 'boolean',
        brief: 'Scan for machines in maintenance mode, instead of using the boot server’s list',
        default: false,
      },
      subnet: {
        kind: 'parsed',
        parse: String,
        brief: 'The subnet to scan (default: from the cluster file)',
        optional: true,
        placeholder: 'CIDR',
      },
      yes: { kind: 'boolean', brief: 'Accept the proposal without asking', default: false },
      usedDisks: {
        kind: 'boolean',
        brief: 'Allow an install disk that contains data. `ichor apply` still asks before erasing it',
        default: false,
      },
      ...worldFlag,
      dryRun: { kind: 'boolean', brief: 'Show the new entry without writing it', default: false },
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'The name of the new node', parse: String, placeholder: 'NAME', optional: true }],
    },
  },
  docs: docsOf(
    BRIEFS.add,
    'Without NAME, Ichor lists the unknown machines that have contacted `ichor serve netboot` on this computer.',
    'With NAME, Ichor adds the machine to `nodes` and leaves the rest of the file unchanged. The boot server then lets the machine boot.',
    'With --discover, Ichor scans for a machine in maintenance mode and proposes its address, disk and hardware. It also does so if you omit --mac and no machine is waiting at the boot server.',
  ),
});
