/** Simulated machines that wait in maintenance mode, and an empty folder in which a newcomer types commands. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import type { Prompts } from '../../src/cli/onboarding/prompts.ts';
import type { DiskDefinition, MachineDefinition } from '../../src/sim/definition.ts';
import { createSimFactories } from '../../src/sim/factory/factories.ts';
import { createSimulation, type Simulation } from '../../src/sim/simulation.ts';
import type { ClusterFile } from '../talos/cluster/site.ts';
import { createBusyClock, runOnSimulation, type Place } from '../talos/lab/simulated-command.ts';

export const GIB: number = 2 ** 30;
export const INIT = 'init --discover --subnet 10.0.4.0/24 --yes --machines';

export const disk = (name: string, gib: number, more: Partial<DiskDefinition> = {}): DiskDefinition => ({
  name,
  sizeBytes: gib * GIB,
  transport: 'ata',
  serial: `S-${name}`,
  ...more,
});

export function machine(number: number, more: Partial<MachineDefinition> = {}): MachineDefinition {
  return {
    name: `m${number}`,
    uuid: `4c4c4544-0000-4000-8000-0000000000${number}`,
    serial: `M${number}`,
    manufacturer: 'Intel',
    links: [{ name: 'enp1s0', mac: `00:23:24:00:00:${number}` }],
    disks: [disk('sda', 256, { serial: `S${number}` })],
    memoryBytes: 8 * GIB,
    cores: 4,
    arch: 'amd64',
    platform: 'metal',
    media: { talos: 'v1.13.9' },
    bootOrder: ['disk', 'media'],
    addresses: [{ kind: 'dhcp', ip: `10.0.4.${number}`, prefix: 24, gateway: '10.0.4.254' }],
    ...more,
  };
}

export interface Site {
  readonly folder: string;
  readonly simulation: Simulation;
  readonly fetchImages: Place['fetchImages'];
  boot(...more: readonly MachineDefinition[]): Promise<void>;
  wait(ms: number): Promise<void>;
  /** Runs a command that must end with `code`, and returns all that it printed. */
  ichor(words: string, code?: number, prompts?: Prompts): Promise<string>;
  /** Presses Ctrl-C at the first line that matches. */
  interrupt(words: string, at: RegExp): Promise<void>;
  read(name: string): string;
  file(): ClusterFile;
  edit(change: (file: ClusterFile) => unknown): void;
}

export async function site(...machines: readonly MachineDefinition[]): Promise<Site> {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-onboarding-'));
  const clock = createBusyClock();
  const factories = createSimFactories(clock);
  const simulation = createSimulation({
    clock,
    seed: 'site',
    machines: [],
    pull: factories.pull,
    latencies: { bootTimeout: Infinity },
  });
  onTestFinished(() => {
    clock.close();
    rmSync(folder, { recursive: true });
  });
  const wait = (ms: number) => new Promise<void>((resolve) => clock.setTimer(ms, resolve));
  const boot = async (...more: readonly MachineDefinition[]): Promise<void> => {
    for (const one of more) {
      simulation.add(one);
      simulation.power(one.name, 'on');
    }
    await wait(300_000);
  };
  await boot(...machines);
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  const file = (): ClusterFile => parse(read('cluster.yaml'));
  const place = { simulation, folder, fetchImages: factories.fetch };

  return {
    ...place,
    boot,
    wait,
    read,
    file,
    async ichor(words, code = 0, prompts?) {
      const lines: string[] = [];
      const { ended } = runOnSimulation(words.split(' '), {
        ...place,
        prompts,
        onLine: (line) => void lines.push(line),
      });
      expect(await ended, `ichor ${words}\n${lines.join('\n')}`).toBe(code);

      return lines.join('\n');
    },
    async interrupt(words, at) {
      const command = runOnSimulation(words.split(' '), {
        ...place,
        onLine(line) {
          if (at.test(line)) command.kill('SIGINT');
        },
      });
      expect(await command.ended).toBe(130);
    },
    edit(change) {
      const changed = file();
      change(changed);
      writeFileSync(join(folder, 'cluster.yaml'), stringify(changed));
    },
  };
}

export const STICK: DiskDefinition = disk('sdz', 32, { transport: 'usb', holds: { kind: 'iso' } });

/** A mini PC as it is bought, started from a USB drive that its firmware prefers. */
export function usedPc(number: number, ...more: readonly DiskDefinition[]): MachineDefinition {
  const windows = disk('sda', 512, { serial: `S${number}`, holds: { kind: 'windows' } });
  return machine(number, {
    disks: [windows, ...more, STICK],
    bootOrder: ['media', 'disk'],
    media: { talos: 'v1.15.0' },
  });
}
