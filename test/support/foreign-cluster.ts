/**
 * A simulated cluster that Ichor has not made: configs from Talos' generator and the owner's patches are sent to machines in maintenance,
 * and etcd is bootstrapped, as with talosctl. No cluster file is involved. The descriptions are in test/fixtures/take-over.
 */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { systemRandom, sleep } from '../../src/base/system.ts';
import { parseObjectPath } from '../../src/sim/cluster/kinds.ts';
import { writeObject } from '../../src/sim/cluster/written-objects.ts';
import { issueTalosClientCertificate } from '../../src/pki/issue.ts';
import { decodePair, decodePem, generateBundle } from '../../src/secrets/bundle.ts';
import type { MachineDefinition } from '../../src/sim/definition.ts';
import { createSimFactories } from '../../src/sim/factory/factories.ts';
import type { ImageContent } from '../../src/sim/machine/turn.ts';
import { createSimulation } from '../../src/sim/simulation.ts';
import { createInProcessNetwork } from '../../src/sim/transports/in-process.ts';
import { createVirtualClock } from '../../src/sim/virtual-clock.ts';
import type { TalosCredentials } from '../../src/talos-api/port.ts';
import { effectiveConfig } from '../../src/talos/effective/effective-config.ts';
import { configValues } from '../../src/talos/config-values.ts';
import { generateConfig } from '../../src/talos/generate/generate.ts';
import { schematicId, type Schematic } from '../../src/talos/schematic/schematic.ts';
import type { SecretsBundle } from '../../src/talos/secrets-bundle.ts';
import type { WorldMachines } from './saved-world.ts';
import { createInProcessConnector } from '../../src/talos-api/in-process.ts';

export interface ForeignMachine {
  readonly name: string;
  readonly role: 'controlplane' | 'worker';
  readonly ip: string;
  readonly mac: string;
  readonly platform?: string;
  readonly isVirtual?: boolean;
  /** Its address before it has a config comes from the platform or META, not from DHCP. */
  readonly isPreset?: boolean;
  /** Kernel names; the first is the one that its config installs to. */
  readonly disks?: readonly string[];
  /** Absent: the installer of the release. */
  readonly schematic?: Schematic;
  readonly patches?: readonly string[];
}

export interface ForeignSetup {
  readonly name: string;
  readonly endpoint: string;
  readonly talos: string;
  readonly kubernetes: string;
  readonly prefix: number;
  readonly gateway: string;
  readonly patches?: Partial<Record<'all' | ForeignMachine['role'], readonly string[]>>;
  readonly machines: readonly ForeignMachine[];
}

export interface ForeignCluster extends WorldMachines {
  readonly setup: ForeignSetup;
  /** By machine, as they were sent. */
  readonly configs: ReadonlyMap<string, string>;
  readonly credentials: TalosCredentials;
}

export function foreignSetup(name: string): ForeignSetup {
  return parse(readFileSync(`test/fixtures/take-over/${name}.yaml`, 'utf8'));
}

export function foreignBundle(talos: string): Promise<SecretsBundle> {
  const now = new Date(createVirtualClock().now());
  return generateBundle({ talos, now, random: systemRandom, serviceAccountKey: 'ecdsa-p256' });
}

function installerOf({ talos }: ForeignSetup, { schematic, platform = 'metal' }: ForeignMachine): string {
  if (schematic === undefined) return `ghcr.io/siderolabs/installer:${talos}`;
  return `factory.talos.dev/${platform}-installer/${schematicId(schematic).id}:${talos}`;
}

/** What `talosctl gen config` makes for each machine. */
function generatedConfigs(setup: ForeignSetup, bundle: SecretsBundle): ReadonlyMap<string, string> {
  const { name: clusterName, endpoint, talos, kubernetes, patches = {} } = setup;
  return new Map(
    setup.machines.map((machine) => {
      const { role } = machine;
      const made = generateConfig({
        clusterName,
        endpoint,
        bundle,
        talos,
        kubernetes,
        options: { installDisk: `/dev/${machine.disks?.[0] ?? 'sda'}`, installImage: installerOf(setup, machine) },
        patches: { all: patches.all ?? [], [role]: [...(patches[role] ?? []), ...(machine.patches ?? [])] },
      });

      return [machine.name, made[role]];
    }),
  );
}

/** `made`: configs that another generator has made, and their bundle. */
export async function foreignCluster(
  setup: ForeignSetup,
  made?: Pick<ForeignCluster, 'bundle' | 'configs'>,
): Promise<ForeignCluster> {
  const clock = createVirtualClock();
  const bundle = made?.bundle ?? (await foreignBundle(setup.talos));
  const configs = made?.configs ?? generatedConfigs(setup, bundle);
  const factories = createSimFactories(clock);
  const images = new Map<string, ImageContent>();

  for (const machine of setup.machines) {
    const { schematic } = machine;
    const body = schematicId(schematic ?? {}).canonical;
    await clock.run(factories.fetch('https://factory.talos.dev/schematics', { method: 'POST', body }));

    // GRUB starts the release's own image with the arguments of the config.
    const kernelArgs = /extraKernelArgs:\n((?: +- .*\n)+)/
      .exec(configs.get(machine.name) ?? '')?.[1]
      ?.match(/(?<=- ).*/g);

    if (schematic === undefined && kernelArgs)
      images.set(installerOf(setup, machine), {
        talos: setup.talos,
        kernelArgs: kernelArgs.filter((one) => !one.startsWith('talos.platform')),
      });
  }

  const simulation = createSimulation({
    clock,
    seed: setup.name,
    machines: setup.machines.map((machine, index) => definitionOf(setup, machine, index)),
    imageSource: async (reference) => images.get(reference),
    pull: factories.pull,
  });
  const issue = { now: new Date(clock.now()), random: systemRandom, ttlMs: 24 * 3_600_000 };
  const client = await issueTalosClientCertificate(decodePair(bundle.certs.os), { ...issue, roles: ['os:admin'] });
  const credentials = { caPem: decodePem(bundle.certs.os.crt), certPem: client.crt, keyPem: client.key };
  const cluster = { setup, configs, credentials, simulation, clock, bundle, images, factories, proxmox: undefined };
  await clock.run(bringUp(cluster));

  return cluster;
}

const MINUTES = 60_000;

async function bringUp(cluster: ForeignCluster): Promise<void> {
  const { setup, simulation, clock, configs, credentials } = cluster;
  const connector = createInProcessConnector({ clock, network: createInProcessNetwork(simulation) });
  for (const name of simulation.names) simulation.power(name, 'on');
  await sleep(clock, 3 * MINUTES);

  for (const { name, ip } of setup.machines) {
    const session = connector.maintenance({ node: name, host: ip, port: 50_000 });
    await session.applyConfiguration({ config: configs.get(name) ?? '', mode: 'auto' });
    session.close();
  }

  await sleep(clock, 8 * MINUTES);
  const { name, ip } = setup.machines[0] ?? { name: '', ip: '' };
  const session = connector.secure({ node: name, host: ip, port: 50_000 }, credentials);
  await session.bootstrap({});
  session.close();
  await sleep(clock, 8 * MINUTES);
  if (effectiveConfig(configValues(configs.get(name) ?? '') ?? []).kubernetes.cni.kind === 'none')
    installCni(cluster, name);
  await sleep(clock, 4 * MINUTES);
}

/** As `helm install` would. */
function installCni({ simulation }: ForeignCluster, plane: string): void {
  const labels = { 'k8s-app': 'cilium' };
  const pod = {
    hostNetwork: true,
    tolerations: [{ operator: 'Exists' }],
    containers: [{ name: 'agent', image: 'quay.io/cilium/cilium:v1.19.1' }],
    volumes: [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }],
  };
  const path = parseObjectPath('/apis/apps/v1/namespaces/kube-system/daemonsets/cilium');
  const agent = {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'cilium', namespace: 'kube-system' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  };
  simulation.act(plane, (turn) => path && writeObject(turn, path, JSON.stringify(agent)));
}

export function definitionOf(
  { talos, prefix, gateway }: ForeignSetup,
  machine: ForeignMachine,
  index: number,
): MachineDefinition {
  const { name, ip, mac, platform = 'metal', disks = ['sda'], isVirtual = platform !== 'metal' } = machine;
  return {
    name,
    uuid: `4c4c4544-0042-3510-8052-b4c04f4a37${10 + index}`,
    serial: `SN${index}`,
    manufacturer: isVirtual ? 'QEMU' : 'Simulated',
    links: [{ name: 'eth0', mac }],
    disks: disks.map((disk, number) => ({
      name: disk,
      sizeBytes: 2_000_000_000_000,
      transport: disk.startsWith('nvme') ? 'nvme' : 'ata',
      serial: `DISK${index}${number}`,
    })),
    memoryBytes: 16 * 2 ** 30,
    cores: 4,
    arch: 'amd64',
    platform,
    // The medium is built from the schematic too. Up to Talos 1.11, GRUB inherits `net.ifnames` from it.
    media: { talos, kernelArgs: machine.schematic?.customization?.extraKernelArgs ?? [] },
    bootOrder: ['disk', 'media'],
    addresses: [{ kind: machine.isPreset === true ? 'static' : 'dhcp', ip, prefix, gateway }],
  };
}
