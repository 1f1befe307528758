/** An operator's folder, with the command line in this process on simulated machines, Proxmox VE and Image Factory. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished } from 'vitest';
import { bootImage } from '../../src/app/runs/proxmox.ts';
import { systemRandom } from '../../src/base/system.ts';
import { imageContents, registerPinnedSchematics } from '../../src/cli/cluster/image-contents.ts';
import { imageOf } from '../../src/images/node-image.ts';
import { generateBundle, renderBundle } from '../../src/secrets/bundle.ts';
import type { MachineDefinition } from '../../src/sim/definition.ts';
import { createSimFactories } from '../../src/sim/factory/factories.ts';
import { simulatedInfrastructure } from '../../src/sim/proxmox/from-cluster.ts';
import { createSimulatedProxmox } from '../../src/sim/proxmox/proxmox.ts';
import { createSimulation } from '../../src/sim/simulation.ts';
import { witnessOf } from '../talos/lab/simulated-backend.ts';
import { createBusyClock, runOnSimulation } from '../talos/lab/simulated-command.ts';
import { loadSound } from './cluster-file.ts';

/** `text` names its bundle `secrets.yaml`. `adapt` changes each machine. All is removed when the test ends. */
export async function operatorShell(
  text: string,
  env: Readonly<Record<string, string>> = {},
  adapt = (machine: MachineDefinition): MachineDefinition => machine,
) {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-operator-'));
  const write = (name: string, content: string): void => {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content, { mode: 0o600 });
  };
  const cluster = await loadSound(text);
  const options = { now: new Date(), random: systemRandom, serviceAccountKey: 'ecdsa-p256' } as const;
  const bundle = await generateBundle({ talos: cluster.talos, ...options });
  const identity = await generateX25519Identity();
  write('cluster.yaml', text);
  write('secrets.yaml', renderBundle(bundle));
  write('.sops.yaml', `creation_rules: [{ age: ${await identityToRecipient(identity)} }]\n`);
  write('home/.config/sops/age/keys.txt', `${identity}\n`);

  const clock = createBusyClock();
  const factories = createSimFactories(clock);
  const images = new Map(imageContents(cluster));
  registerPinnedSchematics(cluster, factories);
  const twin = simulatedInfrastructure(cluster, {
    imageOf: (node) => imageOf(cluster, node),
    isoOf: (node) => bootImage(cluster, node).iso,
    hasImage: factories.hasImage,
    pull: factories.pull,
  });
  const imageSource = async (reference: string) => images.get(reference);
  const simulation = createSimulation({
    clock,
    seed: cluster.name,
    machines: twin.machines.map(adapt),
    imageSource,
    pull: factories.pull,
  });
  for (const name of simulation.names) simulation.power(name, 'on');
  const proxmox = twin.proxmox[0] && createSimulatedProxmox(twin.proxmox[0], simulation);
  onTestFinished(() => {
    proxmox?.close();
    simulation.close();
    clock.close();
    rmSync(folder, { recursive: true, force: true });
  });

  return {
    folder,
    simulation,
    proxmox,
    fetchImages: factories.fetch,
    witness: await witnessOf(simulation, bundle, cluster.endpoint.host),
    /** Runs a command to its end, which must have this exit code. Resolves with all that it printed, in one line. */
    async ichor(words: string, code = 0): Promise<string> {
      const lines: string[] = [];
      const place = {
        simulation,
        folder,
        env,
        proxmox,
        fetchImages: factories.fetch,
        onLine: (line: string) => void lines.push(line),
      };
      const ended = await runOnSimulation(words.split(' '), place).ended;
      expect(ended, `ichor ${words}\n${lines.slice(-40).join('\n')}`).toBe(code);

      return lines.join(' ').replaceAll(/\s+/g, ' ');
    },
    async edit(from: string, to: string): Promise<void> {
      const before = readFileSync(join(folder, 'cluster.yaml'), 'utf8');
      expect(before).toContain(from);
      write('cluster.yaml', before.replace(from, to));
      for (const [reference, content] of imageContents(await loadSound(before.replace(from, to))))
        images.set(reference, content);
    },
  };
}
