/** Running simulated clusters without workers, on bare metal. Each shape is brought up once, and every test gets its own copy. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import { systemRandom } from '../../src/base/system.ts';
import { generateBundle, renderBundle } from '../../src/secrets/bundle.ts';
import { createSimFactories } from '../../src/sim/factory/factories.ts';
import { machinesFor } from '../../src/sim/from-cluster.ts';
import type { World } from '../../src/sim/machine/turn.ts';
import { createPowerDevices } from '../../src/sim/power/devices.ts';
import { createSimulation, type Simulation } from '../../src/sim/simulation.ts';
import type { SecretsBundle } from '../../src/talos/secrets-bundle.ts';
import { clusterFile, macOf, type ClusterFile } from '../talos/cluster/site.ts';
import type { Backend } from '../talos/lab/backend.ts';
import { Lab } from '../talos/lab/lab.ts';
import { vmOf, witnessOf, type SimulatedWitness } from '../talos/lab/simulated-backend.ts';
import { createBusyClock, runOnSimulation } from '../talos/lab/simulated-command.ts';
import { loadSound } from './cluster-file.ts';

export interface CureLab {
  readonly lab: Lab;
  readonly folder: string;
  readonly simulation: Simulation;
  readonly witness: SimulatedWitness;
}

interface Start {
  readonly file: ClusterFile;
  readonly bundle: SecretsBundle;
  readonly saved?: { readonly state: World; readonly at: number };
}

const starts = new Map<string, Start>();

export async function cureLab(controlPlanes: number, change?: (file: ClusterFile) => unknown): Promise<CureLab> {
  const file = clusterFile({ controlPlanes, workers: 0, talos: '1.13.9', kubernetes: '1.34.3' });
  Object.assign(file, { platform: 'metal', scheduling: true, install: { disk: '/dev/sda' }, patches: [] });
  for (const [name, node] of Object.entries(file.nodes)) node['mac'] = macOf(name);
  change?.(file);
  const known = starts.get(stringify(file));
  if (known !== undefined) return open(known);

  const bundle = await generateBundle({
    talos: file.talos,
    now: new Date(),
    random: systemRandom,
    serviceAccountKey: 'ecdsa-p256',
  });
  const opened = await open({ file, bundle });
  const { lab, simulation } = opened;
  for (const node of lab.nodes) simulation.power(node, 'on');
  await lab.wait(120_000);
  await lab.bringUp();
  starts.set(stringify(file), { file, bundle, saved: { state: simulation.world(), at: simulation.clock.now() } });

  return opened;
}

async function open({ file, bundle, saved }: Start): Promise<CureLab> {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-cure-'));
  const cluster = await loadSound(stringify(file));
  const clock = createBusyClock();
  const wait = (ms: number): Promise<void> => new Promise((resolve) => clock.setTimer(ms, resolve));
  await wait((saved?.at ?? 0) - clock.now());
  const { pull, fetch: fetchImages } = createSimFactories(clock);
  const simulation = createSimulation({
    clock,
    seed: 'cures',
    machines: machinesFor(cluster),
    latencies: { bootTimeout: Infinity },
    pull,
    ...(saved && { state: saved.state }),
  });
  const power = createPowerDevices(cluster.nodes, simulation, {});
  const witness = await witnessOf(simulation, bundle);
  const backend: Backend = {
    folder,
    witness,
    wait,
    vm: vmOf(simulation),
    machines: {
      start: async (node) => simulation.power(node, 'on'),
      stop: async (node) => simulation.power(node, 'off'),
      erase: async (node, wipe) => simulation.fault(node, { kind: 'recreate', wipe }),
    },
    ichor(args, onLine) {
      // talosctl needs sockets, so the witness makes its call.
      const [, node, verb] = /^talosctl (\S+) -- etcd (leave|alarm disarm)$/.exec(args.join(' ')) ?? [];
      if (node === undefined) return runOnSimulation(args, { simulation, folder, onLine, fetchImages, power });

      return {
        ended: witness
          .ask<unknown>(node, (session) => (verb === 'leave' ? session.etcdLeave() : session.etcdDisarmAlarms()))
          .then(() => 0),
        kill() {},
      };
    },
    async close() {
      simulation.close();
      clock.close();
      rmSync(folder, { recursive: true, force: true });
    },
  };
  const lab = new Lab(backend, () => {});
  onTestFinished(() => lab.close());
  lab.write(file);
  lab.writeFile('secrets.yaml', renderBundle(bundle));

  return { lab, folder, simulation, witness };
}
