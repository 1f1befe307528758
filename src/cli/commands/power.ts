/** `ichor power`: controls a machine's power and next boot through its BMC, a smart plug, Wake-on-LAN, a command or a person. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import type { BootSource } from '../../providers/power/port.ts';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';
import { nodeParameter } from '../node-argument.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';

export interface PowerStatusFlags extends FileFlags, OutputFlags, WorldFlags {}

interface CutFlags extends OperationFlags {
  readonly force: boolean;
}

interface OffFlags extends CutFlags {
  readonly soft: boolean;
}

interface BootFlags extends CutFlags {
  readonly from: BootSource;
  readonly url?: string;
  readonly wipe: boolean;
}

const aliases = { f: 'file', y: 'yes', o: 'output' } as const;
const positional = { kind: 'tuple', parameters: [nodeParameter] } as const;
const cutFlags = {
  ...operationFlags,
  force: { kind: 'boolean', brief: 'Skip the drain, and do not wait for the node’s current operation', default: false },
} as const;

const GUARDS =
  'A running node is drained first, and the command is refused if etcd would lose quorum or the device controls another machine.';

const status = buildCommand<PowerStatusFlags, [string?], IchorContext>({
  loader: async () => (await import('./power-status.run.ts')).runPowerStatus,
  parameters: {
    flags: { ...fileFlag, ...worldFlag, ...outputFlag },
    aliases: { f: 'file', o: 'output' },
    positional: { kind: 'tuple', parameters: [{ ...nodeParameter, optional: true }] },
  },
  docs: docsOf(
    'Show the power state that BMCs and smart plugs report',
    'It asks only these devices, and needs neither Talos nor Kubernetes. It fails if a device cannot be read or controls the wrong machine.',
  ),
});

const on = buildCommand<OperationFlags, [string], IchorContext>({
  loader: runs(({ powerOn }, _, node) => powerOn({ node })),
  parameters: { flags: operationFlags, aliases, positional },
  docs: docsOf(
    'Power a machine on',
    'The command waits until a power device reports that the machine is on. With Wake-on-LAN or a manual start, it waits until Talos is reachable.',
  ),
});

const off = buildCommand<OffFlags, [string], IchorContext>({
  loader: runs(({ powerOff }, { soft, force }: OffFlags, node) => powerOff({ node, soft, force })),
  parameters: {
    flags: {
      ...cutFlags,
      soft: { kind: 'boolean', brief: 'Press the power button, so that Talos shuts down', default: false },
    },
    aliases,
    positional,
  },
  docs: docsOf('Cut the power of a machine', 'For a reachable node, `ichor shutdown` is gentler.', GUARDS),
});

const cycle = buildCommand<CutFlags, [string], IchorContext>({
  loader: runs(({ powerCycle }, { force }: CutFlags, node) => powerCycle({ node, force })),
  parameters: { flags: cutFlags, aliases, positional },
  docs: docsOf(
    'Cut the power, wait, and power on again',
    'The machine stays off for `power.offTime`. The command ends when Talos is reachable after the reboot.',
    GUARDS,
  ),
});

const boot = buildCommand<BootFlags, [string], IchorContext>({
  loader: runs(({ powerBoot }, { from, url, wipe, force }: BootFlags, node) =>
    powerBoot({ node, from, url, wipe, force }),
  ),
  parameters: {
    flags: {
      ...cutFlags,
      from: {
        kind: 'enum',
        values: ['pxe', 'http', 'usb', 'cd', 'disk', 'bios'],
        brief: 'The boot source; cd is virtual media',
        default: 'pxe',
      },
      url: {
        kind: 'parsed',
        parse: String,
        brief:
          "With --from cd: the ISO (default: the node's ISO at the Image Factory). With --from http: the boot file",
        optional: true,
        placeholder: 'URL',
      },
      wipe: {
        kind: 'boolean',
        brief: 'Wipe the system disk of a dead node; needs `ichor serve netboot`',
        default: false,
      },
    },
    aliases,
    positional,
  },
  docs: docsOf(
    'Restart a machine with a one-time boot source',
    'The command ends when Talos is reachable. Then, even after a failure, the boot override is cleared and the ISO is ejected.',
    GUARDS,
  ),
});

export const powerRoutes = buildRouteMap({ routes: { status, on, off, cycle, boot }, docs: docsOf(BRIEFS.power) });
