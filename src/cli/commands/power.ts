/** `ichor power`: controls a machine's power and next boot through its BMC, a smart plug, Wake-on-LAN, a command or a person. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import type { BootSource } from '../../providers/power/port.ts';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';
import { nodeParameter } from '../node-argument.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';
import { POWER_CHECKS } from '../shared-help.ts';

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

const status = buildCommand<PowerStatusFlags, [string?], IchorContext>({
  loader: async () => (await import('./power-status.run.ts')).runPowerStatus,
  parameters: {
    flags: { ...fileFlag, ...worldFlag, ...outputFlag },
    aliases: { f: 'file', o: 'output' },
    positional: { kind: 'tuple', parameters: [{ ...nodeParameter, optional: true }] },
  },
  docs: docsOf(
    'Show the power state that BMCs and smart plugs report',
    'Ichor queries only the power devices, so this works without Talos or Kubernetes. The command fails if a device cannot be read or controls the wrong machine.',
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
  docs: docsOf('Cut the power of a machine', 'If the node is reachable, prefer `ichor shutdown`.', POWER_CHECKS),
});

const cycle = buildCommand<CutFlags, [string], IchorContext>({
  loader: runs(({ powerCycle }, { force }: CutFlags, node) => powerCycle({ node, force })),
  parameters: { flags: cutFlags, aliases, positional },
  docs: docsOf(
    'Cut the power, wait, and power on again',
    'The machine stays off for `power.offTime`. The command ends when Talos is reachable after the reboot.',
    POWER_CHECKS,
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
        brief: 'The boot source, where cd means virtual media',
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
        brief: 'Wipe the system disk of a dead node. Requires `ichor serve netboot`',
        default: false,
      },
    },
    aliases,
    positional,
  },
  docs: docsOf(
    'Restart a machine with a one-time boot source',
    'The command waits until Talos is reachable. Ichor then clears the boot override and ejects the ISO, even if the boot failed.',
    POWER_CHECKS,
  ),
});

export const powerRoutes = buildRouteMap({ routes: { status, on, off, cycle, boot }, docs: docsOf(BRIEFS.power) });
