/**
 * The socket transport: each simulated machine's Talos API as gRPC over TLS and its Kubernetes API over HTTPS, on loopback sockets that the world
 * file names, or on the machine's own addresses inside a network namespace.
 */
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { StoreShelf, StreamCount } from '../api/call.ts';
import { messageOf } from '../../base/errors.ts';
import { openAddresses } from '../machine/isolation.ts';
import { isRunningView, type RunningView } from '../machine/resources/resource.ts';
import type { MachineView } from '../machine/view.ts';
import type { Simulation } from '../simulation.ts';
import { socketKey, type SocketAddress } from '../../base/world.ts';
import {
  endpointOf,
  isApiServer,
  isOfMachine,
  KUBERNETES_PORT,
  movesHere,
  TALOS_PORT,
  talosAuthority,
} from './reach.ts';
import { kubernetesIdentity, maintenanceIdentity, secureIdentity } from './certificates.ts';
import { OutsideBalancers } from './outside-balancer.ts';
import { createKubernetesServer } from './kubernetes-server.ts';
import { createTalosServer } from './talos-server.ts';
import { createWorldFile, type WorldFile, type WorldService } from './world-file.ts';

export interface SocketsOptions {
  readonly simulation: Simulation;
  readonly speed: number;
  /** Where the world file is written; absent: none. */
  readonly worldFile?: string;
  /** Further services that are listed in it besides the machines. */
  readonly services?: readonly WorldService[];
  /** Where other processes get the time of the simulation. */
  readonly clock?: SocketAddress;
  /** Where the Image Factories listen. */
  readonly factory?: SocketAddress;
  /** Listen on the machines' own addresses and ports, which have to exist on this host: for a network namespace. */
  readonly bindRealAddresses?: boolean;
  /** Called for errors of the transport itself. */
  readonly onProblem?: (message: string) => void;
}

export interface SocketDoor {
  /** Resolves once every API that should listen at this moment does. */
  settled(): Promise<void>;
  sockets(): Readonly<Record<string, SocketAddress>>;
  close(): Promise<void>;
}

/** A TLS server that takes raw connections, of one generation of a machine's API. */
export interface Generation {
  take(socket: Socket): void;
  /** No new requests; open streams may end by themselves. */
  retire(): void;
  /** Closes all connections that are still open. */
  destroy(): void;
}

export function openSockets(options: SocketsOptions): SocketDoor {
  const transport = new SocketTransport(options);
  return { settled: () => transport.settled(), sockets: () => transport.sockets(), close: () => transport.close() };
}

class SocketTransport {
  readonly #options: SocketsOptions;
  readonly #stores = new StoreShelf();
  readonly #streams = new StreamCount();
  readonly #listeners = new Map<string, Listener>();
  readonly #balancers = new OutsideBalancers((endpoint) => this.#outside().get(endpoint) ?? []);
  /** Each machine in the state that its listeners were last adjusted to. */
  readonly #adjusted = new Map<string, MachineView>();
  readonly #world: WorldFile | undefined;
  readonly #unsubscribe: () => void;
  #work: Promise<void> = Promise.resolve();
  #isDirty = false;
  #isPublishing = false;
  #isClosed = false;

  constructor(options: SocketsOptions) {
    this.#options = options;
    this.#world =
      options.worldFile === undefined
        ? undefined
        : createWorldFile({
            path: options.worldFile,
            speed: options.speed,
            services: options.services ?? [],
            ...(options.clock === undefined ? {} : { clock: options.clock }),
            ...(options.factory === undefined ? {} : { factory: options.factory }),
          });
    // When all machines are still to be made, none of them writes the file.
    if (options.simulation.names.length === 0) this.#world?.write({});
    this.#unsubscribe = options.simulation.onChange(() => this.#look());
    this.#look();
  }

  async settled(): Promise<void> {
    while (this.#isDirty) await this.#work;
    await this.#work;
  }

  sockets(): Readonly<Record<string, SocketAddress>> {
    const sockets: Record<string, SocketAddress> = {};
    for (const view of this.#options.simulation.views().filter(isRunningView)) {
      for (const [port, listener] of [
        [TALOS_PORT, this.#listeners.get(`${view.name}/talos`)],
        [KUBERNETES_PORT, this.#listeners.get(`${view.name}/kubernetes`)],
      ] as const) {
        const bound = listener?.address();
        if (bound === undefined) continue;
        for (const ip of openAddresses(view.run, view.network, port)) sockets[socketKey(ip, port)] = bound;
      }
    }
    for (const [endpoint, [first]] of this.#outside())
      if (first !== undefined) sockets[endpoint] ??= this.#balancers.address(endpoint) ?? first;
    return sockets;
  }

  /** Endpoints that are not the VIP, each with the API servers that listen. */
  #outside(): ReadonlyMap<string, readonly SocketAddress[]> {
    const found = new Map<string, SocketAddress[]>();
    for (const view of this.#options.simulation.views().filter(isRunningView)) {
      const bound = this.#listeners.get(`${view.name}/kubernetes`)?.address();
      const endpoint = endpointOf(view);
      if (bound === undefined || endpoint === undefined) continue;
      if (movesHere(view, endpoint.host)) continue;
      // An endpoint that names a control plane answers only as that one does.
      if (endpoint.port === KUBERNETES_PORT && isOfMachine(this.#options.simulation, endpoint.host)) continue;
      const key = socketKey(endpoint.host, endpoint.port);
      found.set(key, [...(found.get(key) ?? []), bound]);
    }
    return found;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#unsubscribe();
    await this.settled();
    await Promise.all([...this.#listeners.values()].map((listener) => listener.close()));
    this.#balancers.close();
    this.#world?.remove();
  }

  #look(): void {
    if (this.#isDirty || this.#isClosed) return;
    this.#isDirty = true;
    this.#work = this.#work
      .then(async () => {
        this.#isDirty = false;
        await this.#adjust();
      })
      .catch((reason: unknown) => this.#options.onProblem?.(messageOf(reason)));
  }

  /** Adjusts the listeners to the state of the machines. */
  async #adjust(): Promise<void> {
    const changed = this.#options.simulation.views().filter((view) => this.#isChanged(view));
    if (changed.length === 0) return;
    await Promise.all(changed.map((view) => this.#adjustMachine(view)));
    await Promise.all([...this.#outside().keys()].map((endpoint) => this.#balancers.open(endpoint)));
    this.#world?.write(this.sockets());
  }

  /** State is only ever replaced: if machine and cluster are the same objects, nothing has changed. */
  #isChanged(view: MachineView): boolean {
    const before = this.#adjusted.get(view.name);
    return before === undefined || before.machine !== view.machine || before.cluster !== view.cluster;
  }

  async #adjustMachine(view: MachineView): Promise<void> {
    this.#adjusted.delete(view.name);
    await this.#adjustOne(`${view.name}/talos`, isRunningView(view) ? this.#talosWish(view) : undefined);
    await this.#adjustOne(
      `${view.name}/kubernetes`,
      isRunningView(view) && isApiServer(view) ? this.#kubernetesWish(view) : undefined,
    );
    this.#adjusted.set(view.name, view);
  }

  #talosWish(view: RunningView): Wish | undefined {
    const { run } = view;
    if (run.api.kind === 'down') {
      // While the secured API comes up, open connections to the old one continue.
      return {
        key: `${run.bootId}/down`,
        bootId: run.bootId,
        addresses: [],
        reached: reachedAddresses(view),
        port: TALOS_PORT,
        keepsOpen: run.stage === 'booting' || run.stage === 'installing',
        isSilent: view.machine.isSilent,
      };
    }
    const now = new Date(Date.now() + view.machine.clockSkewMs);
    const reached = reachedAddresses(view);
    const addresses = openAddresses(run, view.network, TALOS_PORT);
    const key = JSON.stringify([run.bootId, run.api.kind, run.apiGeneration, reached, addresses]);
    return {
      key,
      bootId: run.bootId,
      addresses,
      reached,
      port: TALOS_PORT,
      keepsOpen: true,
      isSilent: view.machine.isSilent,
      make: async () => {
        const authority = talosAuthority(this.#options.simulation, view);
        const identity =
          run.api.kind === 'maintenance' || authority === undefined
            ? await maintenanceIdentity(view, now)
            : await secureIdentity(view, authority, now);
        return createTalosServer({
          served: {
            simulation: this.#options.simulation,
            machine: view.name,
            stores: this.#stores,
            streams: this.#streams,
          },
          identity,
          version: run.version,
        });
      },
    };
  }

  #kubernetesWish(view: RunningView): Wish {
    const addresses = openAddresses(view.run, view.network, KUBERNETES_PORT);
    return {
      bootId: view.run.bootId,
      key: `${view.run.bootId}/${view.machine.hasWrongCertificate}/${addresses.join()}/${view.run.following['kube-apiserver']?.secrets?.acceptedCas.join()}`,
      addresses,
      reached: reachedAddresses(view),
      port: KUBERNETES_PORT,
      keepsOpen: false,
      isSilent: view.machine.isSilent,
      make: async () => {
        const identity = await kubernetesIdentity(view, new Date(Date.now() + view.machine.clockSkewMs));
        return identity === undefined
          ? undefined
          : createKubernetesServer({ simulation: this.#options.simulation, machine: view.name, identity });
      },
    };
  }

  async #adjustOne(id: string, wish: Wish | undefined): Promise<void> {
    const listener = this.#listeners.get(id);
    if (wish === undefined) {
      this.#listeners.delete(id);
      await listener?.close();
      return;
    }
    const current = listener ?? new Listener(this.#options.bindRealAddresses === true);
    this.#listeners.set(id, current);
    // Published as soon as it listens, even if others are still starting.
    if (await current.become(wish)) this.#publish();
  }

  /** Once for all changes in the same turn of the event loop. */
  #publish(): void {
    if (this.#isPublishing || this.#world === undefined) return;
    this.#isPublishing = true;
    setImmediate(() => {
      this.#isPublishing = false;
      if (!this.#isClosed) this.#world?.write(this.sockets());
    });
  }
}

function reachedAddresses({ network }: RunningView): readonly string[] {
  return network.addresses.filter(({ isLost, source }) => source !== 'vip' && isLost !== true).map(({ ip }) => ip);
}

const LAST_WORDS_MS = 100;

interface Wish {
  readonly key: string;
  readonly bootId: string;
  /** Where new connections are taken. */
  readonly addresses: readonly string[];
  /** All addresses of the machine: connections to an address that goes away end. */
  readonly reached: readonly string[];
  readonly port: number;
  /** Connections of the generation before may end by themselves. */
  readonly keepsOpen: boolean;
  readonly isSilent: boolean;
  /** Absent: nothing listens. */
  readonly make?: () => Promise<Generation | undefined>;
}

/** The raw sockets of one API of one machine, and the generation behind them. */
class Listener {
  readonly #isReal: boolean;
  #key = '';
  #generation: Generation | undefined;
  #former: Generation[] = [];
  #bootId = '';
  #servers: Server[] = [];
  #address: SocketAddress | undefined;
  #bound = '';
  #reached: readonly string[] = [];
  #isSilent = false;
  readonly #mute = new Set<Socket>();

  constructor(isReal: boolean) {
    this.#isReal = isReal;
  }

  /** Undefined while nothing listens. */
  address(): SocketAddress | undefined {
    return this.#address;
  }

  /** Resolves to whether anything has changed. */
  async become(wish: Wish): Promise<boolean> {
    this.#isSilent = wish.isSilent;
    if (!wish.isSilent) for (const socket of this.#mute) socket.destroy();
    if (wish.key === this.#key) return false;
    this.#key = wish.key;
    const next = await wish.make?.();
    const previous = this.#generation;
    this.#generation = next;
    const isSameBoot = wish.bootId === this.#bootId;
    this.#bootId = wish.bootId;
    const isMoved = this.#reached.some((address) => !wish.reached.includes(address));
    this.#reached = wish.reached;
    if (!isSameBoot || isMoved || (next === undefined && !wish.keepsOpen)) this.#drop(previous);
    else if (previous === undefined) this.#drop(undefined);
    else {
      // A renewed certificate does not disturb what is open; a hand-over takes no new requests.
      if (next === undefined) previous.retire();
      this.#former.push(previous);
    }
    if (next === undefined) await this.#closeServers();
    else await this.#listen(wish);
    return true;
  }

  /** Closes the open connections of earlier generations, after a moment for replies that are on their way. */
  #drop(latest: Generation | undefined): void {
    const leaving = [...this.#former, ...(latest === undefined ? [] : [latest])];
    this.#former = [];
    latest?.retire();
    setTimeout(() => {
      for (const generation of leaving) generation.destroy();
    }, LAST_WORDS_MS).unref();
  }

  async close(): Promise<void> {
    this.#generation?.destroy();
    for (const generation of this.#former) generation.destroy();
    for (const socket of this.#mute) socket.destroy();
    await this.#closeServers();
  }

  async #listen(wish: Wish): Promise<void> {
    const wanted = this.#isReal ? wish.addresses.map((address) => `${address} ${wish.port}`).join() : 'loopback';
    if (wanted === this.#bound && this.#servers.length > 0) return;
    await this.#closeServers();
    if (wish.addresses.length === 0) return;
    const places = this.#isReal
      ? wish.addresses.map((host) => ({ host, port: wish.port }))
      : [{ host: '127.0.0.1', port: 0 }];
    // One by one: when an address is missing on this host, those that listen already must still be closed at the end.
    for (const { host, port } of places) this.#servers.push(await this.#open(host, port));
    this.#address = addressOf(this.#servers[0]);
    this.#bound = wanted;
  }

  async #open(host: string, port: number): Promise<Server> {
    const server = createServer({ noDelay: true }, (socket) => {
      socket.on('error', () => socket.destroy());
      if (this.#isSilent) {
        this.#mute.add(socket);
        socket.on('close', () => this.#mute.delete(socket));
        return;
      }
      if (this.#generation === undefined) socket.destroy();
      else this.#generation.take(socket);
    });
    server.listen(port, host);
    await once(server, 'listening');
    return server;
  }

  async #closeServers(): Promise<void> {
    const servers = this.#servers;
    this.#servers = [];
    this.#address = undefined;
    this.#bound = '';
    for (const server of servers) server.close();
  }
}

function addressOf(server: Server | undefined): SocketAddress | undefined {
  const address = server?.address();
  return typeof address === 'object' && address !== null ? { host: address.address, port: address.port } : undefined;
}
