/** Simulated machines that ask the boot server's decider what to boot, and run its scripts, without sockets. */
import { writeFileSync } from 'node:fs';
import { loadBootCatalog } from '../../src/app/netboot/boot-catalog.ts';
import { KEYLESS_TRACKER } from '../../src/app/netboot/standalone.ts';
import { createBootDecider, type BootDecider, type BootDeciderOptions } from '../../src/netboot/boot/decider.ts';
import { firmwareOf } from '../../src/netboot/firmware.ts';
import type { BootSource } from '../../src/sim/definition.ts';
import { runIpxe } from '../../src/sim/firmware/ipxe.ts';
import { finishNetworkBoot, type ServedBoot } from '../../src/sim/machine/power.ts';
import type { Machine } from '../../src/sim/machine/state.ts';
import { updateMachine } from '../../src/sim/machine/turn.ts';
import type { Simulation } from '../../src/sim/simulation.ts';
import { Sandbox } from './cli.ts';
import { loadSound } from './cluster-file.ts';

export interface Firmware {
  readonly bootOrder: readonly BootSource[];
  readonly ipxe: 'BIOS' | 'UEFI' | 'UEFI of 2019';
}

/** A server that has this cluster file and nothing else: no secrets, and no journal. */
export async function serverApart(text: string, changes: Partial<BootDeciderOptions> = {}): Promise<BootDecider> {
  const cache = new Sandbox();
  const path = cache.path('cmdline');
  writeFileSync(path, 'talos.platform=metal slab_nomerge pti=on');
  const { directory } = await loadBootCatalog(await loadSound(text), {
    fetchImage: async () => ({ url: '', path, sha256: '', sizeBytes: 0, kind: 'kernel', wasCached: true }),
    matchbox: undefined,
  }).finally(() => cache.remove());

  return createBootDecider({
    standalone: 'keyless',
    directory: () => directory,
    diskOf: KEYLESS_TRACKER.diskOf,
    diskTarget: () => undefined,
    deferredTarget: () => undefined,
    configArguments: () => [],
    hasFile: () => true,
    unknown: 'hold',
    server: 'http://boot.test',
    now: () => 0,
    ...changes,
  });
}

/** Gives every machine this firmware. The returned list collects the machines that start Talos from the network. */
export function bootFrom(
  server: BootDecider,
  simulation: Simulation,
  { bootOrder, ipxe }: Firmware,
): readonly string[] {
  const netbooted: string[] = [];
  const answered = new WeakSet<object>();

  for (const name of simulation.names) {
    const definition = { ...simulation.view(name).machine.definition, bootOrder };
    simulation.act(name, (turn) => updateMachine(turn, { definition }));
  }

  simulation.onChange(() => {
    for (const [index, name] of simulation.names.entries()) {
      const { machine } = simulation.view(name);
      if (machine.asksNetwork === undefined || answered.has(machine.asksNetwork)) continue;

      answered.add(machine.asksNetwork);
      const lease = { ip: `10.0.4.${60 + index}`, prefix: 24, gateway: '10.0.4.1' };
      void ask(server, machine, ipxe).then((image) => {
        if (image !== undefined) netbooted.push(name);
        return simulation.act(name, (turn) => finishNetworkBoot(turn, image && { ...image, lease }));
      });
    }
  });

  return netbooted;
}

async function ask(
  server: BootDecider,
  { definition, installation }: Machine,
  ipxe: Firmware['ipxe'],
): Promise<Omit<ServedBoot, 'lease'> | undefined> {
  const mac = definition.links[0]?.mac ?? '';
  const firmware = firmwareOf(ipxe === 'BIOS' ? 0 : 7);
  if (firmware === undefined) throw new Error(`there is no firmware for ${ipxe}`);
  if (server.planFor({ mac, firmware, protocol: 'pxe' }).kind !== 'script') return undefined;

  const outcome = await runIpxe('script', {
    settings: ipxe === 'BIOS' ? { platform: 'pcbios', 'netX/chip': 'undionly' } : { platform: 'efi' },
    disk: { holds: installation === undefined ? 'nothing' : 'talos', isReadOnUefi: ipxe === 'UEFI' },
    fetch: async (url) => new Response(url === 'script' ? server.scriptFor({ mac }).text : 'image'),
  });
  if (outcome.kind !== 'boot') return undefined;

  const [, talos = '', schematic = ''] = /assets\/talos\/([^/]+)\/([^/]+)/.exec(outcome.kernel) ?? [];
  return { talos, schematic, commandLine: outcome.args };
}
