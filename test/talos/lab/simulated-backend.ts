/** Scenarios on the simulator. It runs in this process, and so does Ichor's command line. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { systemRandom } from '../../../src/base/system.ts';
import { issueKubernetesClientCertificate, issueTalosClientCertificate } from '../../../src/pki/issue.ts';
import { decodePair, decodePem, generateBundle, parseBundle, renderBundle } from '../../../src/secrets/bundle.ts';
import type { MachineDefinition } from '../../../src/sim/definition.ts';
import { createSimFactories } from '../../../src/sim/factory/factories.ts';
import { machinesFor } from '../../../src/sim/from-cluster.ts';
import { filesOf } from '../../../src/sim/machine/files.ts';
import type { Machine } from '../../../src/sim/machine/state.ts';
import { updateMachine } from '../../../src/sim/machine/turn.ts';
import { createSimulation, type Simulation } from '../../../src/sim/simulation.ts';
import { createInProcessNetwork } from '../../../src/sim/transports/in-process.ts';
import { machineAt } from '../../../src/sim/transports/reach.ts';
import type { TalosNodeSession } from '../../../src/talos-api/port.ts';
import type { SecretsBundle } from '../../../src/talos/secrets-bundle.ts';
import { loadSound } from '../../support/cluster-file.ts';
import { createInProcessConnector } from '../../../src/talos-api/in-process.ts';
import { addressOf, clusterFile, macOf, nodeNames, SITE, VM, vmKindOf } from '../cluster/site.ts';
import type { Backend, Blueprint, Machines, Vm, Witness } from './backend.ts';
import { createBusyClock, runOnSimulation, type Place } from './simulated-command.ts';
import type { Latencies } from '../../../src/sim/latencies.ts';
import { SimulatedSite } from './simulated-site.ts';
import { kubectlRequest } from './simulated-kubectl.ts';

/**
 * No scenario lasts the 70 minutes after which Talos gives up a boot. Between two commands that may be the only timer left, and the clock
 * would jump to it.
 */
export function openScenarioBackend(blueprint: Blueprint): Promise<Backend> {
  return openSimulatedBackend(blueprint, { bootTimeout: Infinity });
}

export async function openSimulatedBackend(
  blueprint: Blueprint,
  latencies: Partial<Latencies> = {},
): Promise<Backend & Pick<Place, 'simulation' | 'fetchImages'>> {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-scenario-'));
  const options = { now: new Date(), random: systemRandom, serviceAccountKey: 'ecdsa-p256' } as const;
  const bundle = await generateBundle({ talos: `v${blueprint.talos}`, ...options });
  writeFileSync(join(folder, 'secrets.yaml'), renderBundle(bundle), { mode: 0o600 });
  writeFileSync(join(folder, 'cluster.yaml'), stringify(clusterFile(blueprint)));

  // With spare machines, switched off.
  const all = await loadSound(
    stringify(clusterFile({ ...blueprint, controlPlanes: 3, workers: Math.max(2, blueprint.workers ?? 0) })),
  );
  const isVmAlone = vmKindOf(blueprint).role === 'alone';
  const clock = createBusyClock();
  const factories = blueprint.hasVm === true ? createSimFactories(clock) : undefined;
  const simulation = createSimulation({
    clock,
    seed: 'scenarios',
    machines: machinesFor(all).map((machine) => (machine.name === VM.name ? asVm(machine, isVmAlone) : machine)),
    latencies,
    ...(factories && { pull: factories.pull }),
  });

  // On the real machine this happens by chance.
  if (blueprint.hasVm === true) simulation.fault(VM.name, { kind: 'disk-names-swap' });
  for (const name of simulation.names) simulation.fault(name, { kind: 'image-missing', image: SITE.deadMirror });
  const wait = (ms: number): Promise<void> => new Promise((resolve) => clock.setTimer(ms, resolve));
  const site = new SimulatedSite(simulation);
  const machines: Machines = {
    async start(node, talos) {
      if (talos !== undefined) simulation.fault(node, { kind: 'recreate', talos: `v${talos}` });
      site.plugIn(node);
      simulation.power(node, 'on');
      const deadline = clock.now() + 600_000;

      while (!['maintenance', 'booting', 'running'].includes(stageOf(simulation, node))) {
        if (clock.now() > deadline) throw new Error(`${node} did not boot within ten simulated minutes`);
        await wait(1_000);
      }

      await wait(5_000);
    },
    stop: async (node) => simulation.power(node, 'off'),
    erase: async (node, wipe) =>
      node === VM.name && wipe.length === 0
        ? simulation.power(node, 'off')
        : simulation.fault(node, { kind: 'recreate', wipe }),
  };
  await Promise.all(nodeNames(blueprint).map((node) => machines.start(node)));

  return {
    folder,
    simulation,
    fetchImages: factories?.fetch,
    machines,
    site,
    witness: await renewableWitness(simulation, folder, site),
    vm: vmOf(simulation),
    ichor: (args, onLine, computer) =>
      runOnSimulation(args, { simulation, folder, onLine, computer, fetchImages: factories?.fetch }),
    wait,
    async close() {
      simulation.close();
      clock.close();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Like a kubeconfig, the witness keeps its credentials and its endpoint until it is renewed. */
async function renewableWitness(simulation: Simulation, folder: string, site: SimulatedSite): Promise<Witness> {
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  const open = (): Promise<Witness> => {
    const { hostname } = new URL(parse(read('cluster.yaml')).endpoint);
    return witnessOf(simulation, parseBundle(read('secrets.yaml')), hostname, (node) => site.addressOf(node));
  };
  const witness: Witness = { ...(await open()), renew: async () => void Object.assign(witness, await open()) };

  return witness;
}

function asVm(machine: MachineDefinition, hasUsedDisk: boolean): MachineDefinition {
  const disks = machine.disks.flatMap((disk) =>
    Object.entries({ sda: VM.systemDisk, sdb: VM.dataDisk }).map(([name, { link, sizeBytes }]) => ({
      ...disk,
      name,
      sizeBytes,
      links: [link],
      ...(hasUsedDisk && name === 'sdb' && { holds: { kind: 'linux' as const } }),
    })),
  );
  return { ...machine, disks, addresses: [], hasSystemdBoot: true, manufacturer: 'QEMU', hasGuestAgent: false };
}

export function vmOf(simulation: Simulation): Vm {
  const faults = {
    none: { kind: 'heal' },
    'installer-fails': {
      kind: 'install-fails',
      message: 'open /usr/install/amd64/vmlinuz.efi: no such file or directory',
    },
    'keys-unavailable': { kind: 'keys-unavailable' },
  } as const;
  return {
    setFault: (fault) => simulation.fault(VM.name, faults[fault]),
    async chooseInBootMenu() {
      while (simulation.view(VM.name).machine.run !== undefined)
        await new Promise<void>((resolve) => simulation.clock.setTimer(60_000, resolve));
      simulation.fault(VM.name, { kind: 'boot-entry', entry: 'previous' });
    },
    async replaceSystemDisk() {
      simulation.fault(VM.name, { kind: 'boot-entry', entry: 'reset' });
      simulation.power(VM.name, 'off');
    },
    boots: () => simulation.view(VM.name).machine.boots,
    isInstalling: async () => simulation.view(VM.name).machine.run?.installer !== undefined,
    ...hardwareOf(simulation),
    createFile: async (path) => simulation.fault(VM.name, { kind: 'file', path }),
  };
}

function hardwareOf(simulation: Simulation): Pick<Vm, 'failDataDisk' | 'fitBoard' | 'startWithArgument'> {
  const change = (part: Partial<Machine>): void => simulation.act(VM.name, (turn) => updateMachine(turn, part));
  let first: Machine | undefined;

  return {
    async failDataDisk(device) {
      for (const line of [
        `I/O error, dev ${device}, sector 2048 op 0x1:(WRITE) flags 0x0 phys_seg 1 prio class 2`,
        `XFS (${device}1): Filesystem has been shut down due to log error (0x2).`,
      ])
        simulation.fault(VM.name, { kind: 'kernel-log', line });
    },
    fitBoard(board) {
      const { machine } = simulation.view(VM.name);
      first ??= machine;
      const { mac, uuid } = board === 'spare' ? VM.spareBoard : { mac: macOf(VM.name), uuid: first.definition.uuid };
      const links = machine.definition.links.map((link) => ({ ...link, mac }));
      change({ definition: { ...machine.definition, uuid, links }, leases: first.leases, kernelLog: [] });
    },
    async startWithArgument(argument) {
      const [ip = '', , gateway = '', , , name] = argument.replace(/.*ip=/, '').split(':');
      const cards = simulation.view(VM.name).machine.definition.links;
      const named = cards.filter(({ mac }) => name === `enx${mac.replaceAll(':', '')}`);
      change({
        leases: named.map(({ name: link }) => ({ kind: 'static', isOfPlatform: true, link, ip, prefix: 24, gateway })),
      });
      simulation.power(VM.name, 'on');
    },
  };
}

function stageOf(simulation: Simulation, node: string): string {
  return simulation.inspect().find(({ name }) => name === node)?.stage ?? '';
}

export interface SimulatedWitness extends Witness {
  ask<T>(node: string, question: (session: TalosNodeSession) => Promise<T>): Promise<T>;
}

export async function witnessOf(
  simulation: Simulation,
  bundle: SecretsBundle,
  vip: string = SITE.vip,
  hostOf: (node: string) => string = addressOf,
): Promise<SimulatedWitness> {
  const issue = { now: new Date(), random: systemRandom, ttlMs: 365 * 24 * 3_600_000 };
  const talos = await issueTalosClientCertificate(decodePair(bundle.certs.os), { ...issue, roles: ['os:admin'] });
  const admin = await issueKubernetesClientCertificate(decodePair(bundle.certs.k8s), issue);
  const network = createInProcessNetwork(simulation);
  const connector = createInProcessConnector({ clock: simulation.clock, network });

  const ask = async <T>(
    node: string,
    question: (session: TalosNodeSession) => Promise<T>,
    mode?: 'maintenance',
  ): Promise<T> => {
    const credentials = { caPem: decodePem(bundle.certs.os.crt), certPem: talos.crt, keyPem: talos.key };
    const target = { node, host: hostOf(node), port: 50_000 };
    const session = mode === 'maintenance' ? connector.maintenance(target) : connector.secure(target, credentials);
    return question(session).finally(() => session.close());
  };
  const send = async (
    host: string,
    request: { path: string; method?: string; body?: string; contentType?: string },
  ) => {
    const credentials = { caPem: decodePem(bundle.certs.k8s.crt), certPem: admin.crt, keyPem: admin.key };
    const { status, body } = await network.send({ ...request, host, port: 6443, credentials });
    if (status === 404 && request.method === undefined) return undefined;
    if (status >= 300) throw new Error(`${request.path}: ${status} ${body}`);
    return body.startsWith('{') ? JSON.parse(body) : body;
  };

  return {
    async resources(node, namespace, type, mode) {
      const found = await ask(node, (session) => session.listResources({ namespace, type }), mode);
      return found.map(({ metadata, spec }) => ({ id: metadata.id, created: String(metadata.createdMs), spec }));
    },
    async etcdVoters(node) {
      const members = await ask(node, (session) => session.etcdMemberList());
      return members.flatMap(({ hostname, isLearner }) => (isLearner ? [] : [hostname])).sort();
    },
    async readFile(node, path) {
      const view = machineAt(simulation, hostOf(node));
      const text = view === undefined ? undefined : filesOf(view).get(path);
      if (text === undefined) throw new Error(`${node} has no ${path}`);
      return text;
    },
    bloatEtcd: async (fileBytes) => simulation.fault('cp-1', { kind: 'etcd-size', fileBytes, usedBytes: 4e6 }),
    get: (path, node) => send(node === undefined ? vip : hostOf(node), { path }),
    kubectl: (...args) => send(vip, kubectlRequest(args)),
    ask,
    remove: (path) => send(vip, { path, method: 'DELETE' }),
    async put(path, object) {
      const request = { method: 'PATCH', contentType: 'application/apply-patch+yaml', body: JSON.stringify(object) };
      await send(vip, { ...request, path: `${path}?fieldManager=kubectl` });
    },
  };
}
