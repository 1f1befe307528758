/** A cluster that another tool has made, and a folder with nothing but its talosconfig. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { stringify } from 'yaml';
import { systemRandom } from '../../src/base/system.ts';
import { createTalosContext, type TalosContextOptions } from '../../src/secrets/talosconfig.ts';
import { createSimulation } from '../../src/sim/simulation.ts';
import { readActiveMachineConfig } from '../../src/talos-api/resources/machine-config.ts';
import { definitionOf, foreignCluster, type ForeignCluster, type ForeignSetup } from './foreign-cluster.ts';
import { witnessOf } from '../talos/lab/simulated-backend.ts';
import { createBusyClock, runOnSimulation, type Place } from '../talos/lab/simulated-command.ts';

export const PASSWORD = 'kD93-registry-password';
export const PLANES = ['10.0.7.11', '10.0.7.12', '10.0.7.13'];
export const WORKER = '10.0.7.21';

/** As `talosctl gen config` makes it: addresses from DHCP, and generated hostnames. */
export function plainSetup(talos: string, patches: readonly string[] = []): ForeignSetup {
  const login = `machine: { registries: { config: { registry.example: { auth: { username: puller, password: ${PASSWORD} } } } } }`;
  return {
    name: 'Plain Cluster',
    endpoint: `https://${PLANES[0]}:6443`,
    talos,
    kubernetes: 'v1.34.3',
    prefix: 24,
    gateway: '10.0.7.1',
    patches: { all: [login, ...patches] },
    machines: [...PLANES, WORKER].map((ip, index) => ({
      name: `m${index + 1}`,
      role: ip === WORKER ? 'worker' : 'controlplane',
      ip,
      mac: `02:00:00:00:07:0${index + 1}`,
    })),
  };
}

export const READS =
  /^(Get|List|Read|Logs.*|Dmesg|Version|TimeCheck|Memory|Mounts|Containers|ServiceList|Etcd(Status|MemberList|AlarmList))$/;

const made = new Map<string, Promise<ForeignCluster>>();

/** A copy of the running cluster, and a folder with nothing but its talosconfig. */
export async function open(setup: ForeignSetup, more: Partial<Place> = {}) {
  const key = JSON.stringify(setup);
  if (!made.has(key)) made.set(key, foreignCluster(setup));
  const { bundle, factories, ...first } = await (made.get(key) ?? foreignCluster(setup));

  // Commands issue their certificates by this computer's clock.
  vi.useFakeTimers({ toFake: ['Date'], now: first.clock.now() - 3_600_000 + 1 });
  const clock = createBusyClock();
  vi.setSystemTime(clock.now());
  const machines = setup.machines.map((machine, index) => definitionOf(setup, machine, index));
  const simulation = createSimulation({
    clock,
    seed: setup.name,
    machines,
    pull: factories.pull,
    state: first.simulation.world(),
  });
  const folder = mkdtempSync(join(tmpdir(), 'ichor-talosconfig-'));
  onTestFinished(() => {
    vi.useRealTimers();
    simulation.close();
    clock.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const endpoints = setup.machines.flatMap(({ role, ip }) => (role === 'controlplane' ? ip : []));
  const contextOf = (options: Partial<TalosContextOptions> = {}) =>
    createTalosContext(bundle, { now: new Date(), random: systemRandom, endpoints, ...options });
  const write = (contexts: object): void =>
    writeFileSync(join(folder, 'talosconfig'), stringify({ context: 'own', contexts }));
  write({ own: await contextOf() });
  const sent: string[] = [];
  const run = async (words: string) => {
    const lines: string[] = [];
    const place = {
      simulation,
      folder,
      looksReal: true,
      onRequest: (request: string) => void sent.push(request),
      onLine: (line: string) => void lines.push(line),
      ...more,
    };

    return { code: await runOnSimulation(words.split(' '), place).ended, text: lines.join('\n') };
  };

  return {
    simulation,
    folder,
    bundle,
    contextOf,
    write,
    run,
    sent,
    ask: (command: string) => run(`${command} --talosconfig talosconfig`),
    wait: (ms: number) => new Promise<void>((resolve) => clock.setTimer(ms, resolve)),
    /** Edits a node's config as talosctl would. */
    async edit(machine: string, change: (text: string) => string, mode: 'auto' | 'try' | 'staged' = 'auto') {
      const witness = await witnessOf(
        simulation,
        bundle,
        endpoints[0],
        (name) => setup.machines.find((one) => one.name === name)?.ip ?? '',
      );
      await witness.ask(machine, async (session) => {
        const config = change((await readActiveMachineConfig(session, {}))?.text ?? '');
        await session.applyConfiguration({ config, mode });
      });
    },
  };
}
