/**
 * A real Talos cluster on this computer: starts and ends it, and does to its nodes what a person does to machines. docs/talos-lab.md says
 * what it is made of. It keeps no state in memory, so several processes can use one cluster.
 */
import { execFileSync, spawn, type ChildProcess, type StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, closeSync, existsSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { buildReal } from '../../support/real.ts';
import { controllerImages } from '../controllers/images.ts';
import { VirtualMachine, type Host, type Startup } from '../vm/machine.ts';
import { prepareVm } from '../vm/prepare.ts';
import { below, childrenOf, createCgroup, entering, initOf, ownCgroup, processesIn } from './cgroups.ts';
import { removeCgroup, signal, UNIFIED, type Cgroup } from './cgroups.ts';
import { commandEnvironment, createFolder, FOLDER, readRecord, removeRecord, type ClusterRecord } from './folder.ts';
import { CILIUM_DIRECTORY, publishCilium } from './given-cilium.ts';
import { changedSettings, readHostSettings } from './host-settings.ts';
import { imagesFor, publishImages } from './images.ts';
import { writeFiles } from './parts.ts';
import { rootFileSystem } from './root.ts';
import {
  addressOf,
  clusterFile,
  machineOf,
  macOf,
  nodeNames,
  SITE,
  VM,
  vmKindOf,
  type Controllers,
  type Shape,
} from './site.ts';
import { DEFAULT_TALOS, KUBERNETES_VERSIONS, parseTalosVersion, type TalosVersion } from './versions.ts';
import { talosProgram } from './talos-programs.ts';

export interface ClusterOptions extends Shape {
  readonly talos?: TalosVersion;
  /** What the cluster file asks for. */
  readonly kubernetes?: string;
}

/** STATE has a node's config, and EPHEMERAL all its data. */
export type Volume = 'STATE' | 'EPHEMERAL';

const SCRIPTS = resolve('test/talos/cluster');
const MEMORY = join(FOLDER, 'memory');
const PREFIX = 'ichor-talos-';

const LIMITS = {
  // Timeouts of etcd and Kubernetes assume processors that are free. The usual share is 1024.
  'cpu.shares': '32768',
  // A second line of defence behind the guard: no process of the cluster can open a disk.
  'devices.deny': 'b *:* rw',
};

/** Builds all that a cluster of this version needs and is not in the cache yet: minutes the first time. */
async function prepareCluster(talos: TalosVersion): Promise<void> {
  await rootFileSystem(talos);
  await imagesFor(talos);
  await talosProgram('talosctl', talos);
  await buildReal('kubectl');
}

/**
 * Resolves when all nodes are in maintenance mode, with a cluster file and secrets for them in the folder. The cluster ends with `down`, or
 * with this process; `ended` resolves then.
 */
export async function startCluster(
  options: ClusterOptions,
): Promise<{ cluster: RealCluster; ended: Promise<unknown> }> {
  const { talos = DEFAULT_TALOS, kubernetes = KUBERNETES_VERSIONS.newer, hasControllers = false } = options;
  if (process.platform !== 'linux' || process.getuid?.() !== 0) throw new Error('the real cluster needs root on Linux');

  const cgroup = below(ownCgroup(), `${PREFIX}${process.pid}`);
  const file = clusterFile({ ...options, talos, kubernetes });
  if (findCluster() !== undefined)
    throw new Error('a cluster of this checkout is running: end it with `npm run talos -- down`');

  const cilium = options.cilium === undefined ? undefined : ciliumDirectory(cgroup);

  await takeDown();
  const vm = vmKindOf(options);
  if (options.controlPlanes > 0) await prepareCluster(talos);
  if (options.hasVm === true) await prepareVm(vm);
  await controllerImages(talos, hasControllers);

  const record = {
    cgroup,
    talos,
    hasControllers,
    hasCilium: cilium !== undefined,
    vm,
    hostSettings: readHostSettings(),
  };
  await createFolder(record, file);
  if (cilium !== undefined) await provideCilium(cilium);

  try {
    createCgroup(cgroup, LIMITS);
    createCgroup(below(cgroup, 'commands'));
    const { ended } = await startNetwork(below(cgroup, 'network'));
    const cluster = new RealCluster(record);
    if (hasControllers === true) await cluster.startGitServer();
    await Promise.all([...nodeNames(options).map((node) => cluster.start(node)), writeCredentials(cluster, talos)]);

    return { cluster, ended };
  } catch (reason) {
    await takeDown();
    throw reason;
  }
}

/**
 * An agent attaches BPF programs to the root of the cgroup2 hierarchy that it sees. That must be its node's own group, or the programs
 * would rewrite the connections of the whole computer. So without such groups the registry gets no image of Cilium.
 */
function ciliumDirectory(cgroup: Cgroup): string {
  if (CILIUM_DIRECTORY === undefined)
    throw new Error("set ICHOR_LAB_CILIUM to a directory with Cilium's charts and images (docs/talos-lab.md)");
  if (!(UNIFIED in cgroup))
    throw new Error('Cilium needs a cgroup2 group for each node, and this computer has no /sys/fs/cgroup/unified');

  return CILIUM_DIRECTORY;
}

async function provideCilium(directory: string): Promise<void> {
  publishCilium(join(FOLDER, 'registry'), directory);
  writeFiles(FOLDER, { 'bin/helm': { link: await buildReal('helm') } });
}

/** The running cluster of this checkout. */
export function findCluster(): RealCluster | undefined {
  const record = readRecord();
  return record === undefined || initOf(below(record.cgroup, 'network')) === undefined
    ? undefined
    : new RealCluster(record);
}

export function runningCluster(): RealCluster {
  const cluster = findCluster();
  if (cluster === undefined) throw new Error('no cluster is running: start one with `npm run talos -- up`');
  return cluster;
}

/** Ends the cluster of this checkout, and removes what killed runs left. Throws if a setting of the computer is not as before. */
export async function takeDown(record: ClusterRecord | undefined = readRecord()): Promise<void> {
  if (record !== undefined) await removeCgroup(record.cgroup);
  const own = ownCgroup();

  for (const name of childrenOf(own)) {
    const isOrphan = name.startsWith(PREFIX) && !existsSync(`/proc/${name.slice(PREFIX.length)}`);
    if (isOrphan && processesIn(below(own, name)).length === 0) await removeCgroup(below(own, name));
  }

  removeRecord();
  const changed = changedSettings(record?.hostSettings ?? {}, readHostSettings());
  if (changed.length > 0)
    throw new Error(`settings of this computer changed while the cluster ran:\n${changed.join('\n')}`);
}

export class RealCluster {
  readonly folder: string = FOLDER;
  readonly vm: VirtualMachine;
  readonly #record: ClusterRecord;

  constructor(record: ClusterRecord) {
    this.#record = record;
    const host: Host = {
      isRunning: (name) => this.isRunning(name),
      consoleOf: (name) => this.consoleOf(name),
      launch: (name, command, startup) => this.#launch(name, command, startup),
      kill: (name) => this.kill(name),
    };
    this.vm = new VirtualMachine(host, record.vm);
  }

  get hasControllers(): Controllers {
    return this.#record.hasControllers;
  }

  get hasCilium(): boolean {
    return this.#record.hasCilium;
  }

  /** Serves the repositories in the folder `git` until the cluster ends. */
  startGitServer(): Promise<void> {
    writeFiles(FOLDER, { 'git/login': { text: 'git:first-token' } });
    const server = [process.execPath, 'tools/run.js', 'test/talos/controllers/git-service.ts', join(FOLDER, 'git')];

    return this.#launch('git', ['env', '-C', resolve('.'), ...server], {
      title: 'Git server',
      line: /^listening$/m,
      withinMs: 120_000,
    });
  }

  /** Runs SeaweedFS until the cluster ends, in place of one that runs already. `kill('store')` ends it earlier. */
  startStore(command: readonly string[]): Promise<void> {
    return this.#launch('store', command, {
      title: 'S3 store',
      line: /Start Seaweed S3 API Server/,
      withinMs: 120_000,
    });
  }

  /** A command in the cluster's network and folder. `ichor`, `talosctl` and `kubectl` are on its path, with their configs. */
  spawn(command: readonly string[], stdio: StdioOptions = ['ignore', 'pipe', 'pipe']): ChildProcess {
    const [program = '', ...args] = [...entering(this.#group('commands')), ...this.#inside('--net'), ...command];
    return spawn(program, args, { cwd: FOLDER, env: commandEnvironment(), stdio });
  }

  /** The standard output of a command that must succeed. */
  async output(...command: readonly string[]): Promise<string> {
    const child = this.spawn(command);
    const said = { stdout: '', stderr: '' };
    child.stdout?.setEncoding('utf8').on('data', (text: string) => (said.stdout += text));
    child.stderr?.setEncoding('utf8').on('data', (text: string) => (said.stderr += text));
    const [code] = await once(child, 'close');
    if (code !== 0) throw new Error(`${command.join(' ')} ended with ${code}:\n${said.stdout}${said.stderr}`);

    return said.stdout;
  }

  /** A command of this computer in a node's network, to inspect or break it from outside. Returns its output. */
  inNetworkOf(node: string, ...command: readonly string[]): string {
    const pid = initOf(this.#group(node));
    if (pid === undefined) throw new Error(`${node} is not running`);
    return execFileSync('nsenter', ['--target', String(pid), '--net', '--', ...command], {
      env: commandEnvironment(),
      encoding: 'utf8',
    });
  }

  isRunning(node: string): boolean {
    return processesIn(this.#group(node)).length > 0;
  }

  /** The address that a container gets when it starts. Its gateway is the first address of the same /24. */
  addressOf(node: string): string {
    const file = join(FOLDER, 'nodes', `${machineOf(node)}.address`);
    return existsSync(file) ? readFileSync(file, 'utf8') : addressOf(machineOf(node));
  }

  /** Takes effect at the container's next start. */
  setAddress(node: string, address: string): void {
    writeFileSync(join(FOLDER, 'nodes', `${machineOf(node)}.address`), address);
  }

  /** Replaces the network with the /24 of this gateway. */
  async setGateway(address: string): Promise<void> {
    await this.output('ip', '-4', 'address', 'flush', 'dev', 'bridge0');
    await this.output('ip', 'address', 'add', `${address}/24`, 'dev', 'bridge0');
  }

  /** The file that has the node's console, of all its boots. */
  consoleOf(node: string): string {
    return join(FOLDER, 'nodes', `${node}.log`);
  }

  /**
   * Powers a node on, with the version that it ran last unless another is given; a name that is new is a blank machine. Resolves when its
   * Talos API listens, or when it has loaded a config: a worker's API then waits for a control plane. For the virtual machine, the version is that of its boot medium.
   */
  async start(node: string, talos: TalosVersion = this.#versionOf(node)): Promise<void> {
    const address = this.addressOf(node);
    const identity = [node, address, macOf(node), address.replace(/\d+$/, '1')];
    if (this.isRunning(node)) throw new Error(`${node} is running already`);
    if (node === VM.name) return this.vm.start(talos);

    const root = await rootFileSystem(talos);
    const images = [...(await imagesFor(talos)), ...(await controllerImages(talos, this.hasControllers))];
    publishImages(join(FOLDER, 'registry'), images);
    writeFileSync(join(FOLDER, 'nodes', `${node}.version`), talos);
    const controllers = Object.keys(this.#group(node)).filter((name) => name !== UNIFIED);
    const kernel = [controllers.join(' '), String(this.hasCilium)];
    await this.#launch(node, ['sh', join(SCRIPTS, 'start-node.sh'), MEMORY, root, ...identity, ...kernel], {
      title: `power on, Talos ${talos}`,
      line: /service\[apid\]\(Running\): Health check successful|initialize sequence: done/,
      withinMs: 120_000,
    });
  }

  /** The power button: Talos shuts down. A node that is off stays off. */
  async stop(node: string): Promise<void> {
    const init = initOf(this.#group(node));
    if (init !== undefined) signal(init, 'SIGTERM');
    else if (node === VM.name && this.isRunning(node)) await this.vm.pressPowerButton();
    const minutes = node === VM.name ? 6 : 2;
    const deadline = Date.now() + minutes * 60_000;
    while (this.isRunning(node) && Date.now() < deadline) await wait(100);
    const hasHung = this.isRunning(node);
    await this.kill(node);
    if (hasHung)
      throw new Error(`${node} did not shut down in ${minutes} minutes, and was killed; see ${this.consoleOf(node)}`);
  }

  /** A power cut. */
  async kill(node: string): Promise<void> {
    await removeCgroup(this.#group(node));
    if (node === VM.name) await removeCgroup(this.#group('relays'));
  }

  async reboot(node: string, talos?: TalosVersion): Promise<void> {
    await this.stop(node);
    await this.start(node, talos);
  }

  /** Erases config and data, and starts the node in maintenance mode. */
  async wipe(node: string, talos?: TalosVersion): Promise<void> {
    await (node === VM.name ? this.vm.replaceDisks() : this.erase(node, ['STATE', 'EPHEMERAL']));
    await this.start(node, talos);
  }

  /** Cuts the power, and empties the folders that stand for these volumes. */
  async erase(node: string, volumes: readonly Volume[]): Promise<void> {
    if (node === VM.name && volumes.length > 0)
      throw new Error(`${node} has real disks: use \`wipe\` or \`ichor reset\``);
    await this.kill(node);
    const [program = '', ...args] = this.#inside('--mount', '--pid');
    execFileSync(program, [...args, 'rm', '-rf', ...volumes.map((volume) => join(MEMORY, node, 'disk', volume))]);
  }

  down(): Promise<void> {
    return takeDown(this.#record);
  }

  /** Starts a command that ends with the cluster, in a cgroup and with a console of its own. */
  async #launch(name: string, command: readonly string[], { title, line, withinMs }: Startup): Promise<void> {
    const group = this.#group(name);
    await removeCgroup(group);
    createCgroup(group);

    appendFileSync(this.consoleOf(name), `--- ${new Date().toISOString()}: ${title}\n`);
    const earlier = readFileSync(this.consoleOf(name), 'utf8').length;
    const said = (): string => readFileSync(this.consoleOf(name), 'utf8').slice(earlier);
    const output = openSync(this.consoleOf(name), 'a');
    const [program = '', ...args] = [...entering(group), ...this.#inside('--net', '--mount', '--pid'), ...command];
    const child = spawn(program, args, {
      env: commandEnvironment(),
      stdio: ['ignore', output, output],
      detached: true,
    });
    child.unref();
    closeSync(output);

    const deadline = Date.now() + withinMs;
    while (!line.test(said())) {
      if (child.exitCode !== null || child.signalCode !== null || Date.now() > deadline)
        throw new Error(`${name} did not start. Its console ends with:\n${said().slice(-3000)}`);
      await wait(100);
    }
  }

  #group(name: string): Cgroup {
    if (!['commands', 'network', 'services', 'relays', 'git', 'store'].includes(name)) addressOf(name);
    return below(this.#record.cgroup, name);
  }

  #inside(...namespaces: readonly string[]): readonly string[] {
    const pid = initOf(this.#group('network'));
    if (pid === undefined) throw new Error('the cluster has ended');
    return ['nsenter', '--target', String(pid), ...namespaces, '--'];
  }

  #versionOf(node: string): TalosVersion {
    const file = join(FOLDER, 'nodes', `${node}.version`);
    return existsSync(file) ? parseTalosVersion(readFileSync(file, 'utf8')) : this.#record.talos;
  }
}

async function startNetwork(group: Cgroup): Promise<{ ended: Promise<unknown> }> {
  createCgroup(group);
  const namespaces = ['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const { gateway, registry, nameservers, wildcardDomain, privateRegistry } = SITE;
  const login = `${privateRegistry.username}:${privateRegistry.password}`;
  const site = [gateway, registry.address, registry.name, nameservers.join(','), wildcardDomain, login];
  const [program = '', ...args] = [
    ...entering(group),
    ...namespaces,
    'sh',
    join(SCRIPTS, 'network.sh'),
    FOLDER,
    ...site,
  ];
  const child = spawn(program, args, { env: commandEnvironment(), stdio: ['pipe', 'pipe', 'inherit'], detached: true });
  const ended = once(child, 'exit');
  const isReady = await Promise.race([once(child.stdout, 'data').then(() => true), ended.then(() => false)]);
  if (!isReady)
    throw new Error("the cluster's network could not be made; `npm run test:setup` installs ip and dnsmasq");

  return { ended };
}

async function writeCredentials(cluster: RealCluster, talos: TalosVersion): Promise<void> {
  await cluster.output('ichor', 'secrets', 'generate', '--plaintext', '--talos-version', `v${talos}`);
  await Promise.all([
    cluster.output('ichor', 'talosconfig'),
    cluster.output('ichor', 'kubeconfig', '--control-planes'),
  ]);
}
