/**
 * The socket transport: each simulated machine's Talos API as gRPC over TLS and its Kubernetes API over HTTPS, on loopback sockets that the world
 * file names, or on the machine's own addresses inside a network namespace.
 */
import { wallClock } from '../../base/system.ts';
import { ResourceStores, StreamCount } from '../api/call.ts';
import { talosRoutes } from '../api/routes.ts';
import { trustdRoutes } from '../api/trustd.ts';
import { messageOf } from '../../base/errors.ts';
import { openAddresses } from '../machine/isolation.ts';
import { isRunningView, type RunningView } from '../machine/resources/resource.ts';
import type { MachineView } from '../machine/view.ts';
import type { Simulation } from '../simulation.ts';
import { socketKey, type SocketAddress } from '../../base/world.ts';
import { TRUSTD_PORT } from '../machine/follow-secrets.ts';
import {
  endpointOf,
  isApiServer,
  isMachineAddress,
  KUBERNETES_PORT,
  isFloatingAddress,
  runsTrustd,
  TALOS_PORT,
  talosAuthority,
  dnsRecords,
} from './reach.ts';
import { kubernetesIdentity, maintenanceIdentity, secureIdentity } from './certificates.ts';
import { Listener, type DesiredListener } from './listener.ts';
import { OutsideBalancers } from './outside-balancer.ts';
import { createKubernetesServer } from './kubernetes-server.ts';
import { createTalosServer } from './talos-server.ts';
import { createWorldFile, type WorldFile, type WorldService } from './world-file.ts';

export interface SocketsOptions {
  readonly simulation: Simulation;
  readonly speed: number;
  /** The path of the world file. If absent, none is written. */
  readonly worldFile?: string;
  /** Extra services to list in the world file. */
  readonly services?: readonly WorldService[];
  /** The socket of the clock server. */
  readonly clock?: SocketAddress;
  /** The socket of the Image Factories. */
  readonly factory?: SocketAddress;
  /** Listen on the machines' own addresses and ports. The addresses must exist on this host, so this is meant for a network namespace. */
  readonly bindRealAddresses?: boolean;
  /** If false, the machines do not listen, and the world file has only their DNS names and the other services. */
  readonly servesMachines?: boolean;
  /** Called for errors of the transport itself. */
  readonly onProblem?: (message: string) => void;
}

/** The open socket transport, which serves the simulated machines' APIs. */
export interface SocketDoor {
  /** Resolves once all APIs that should currently be up are listening. */
  settled(): Promise<void>;
  sockets(): Readonly<Record<string, SocketAddress>>;
  close(): Promise<void>;
}

export function openSockets(options: SocketsOptions): SocketDoor {
  const transport = new SocketTransport(options);
  return { settled: () => transport.settled(), sockets: () => transport.sockets(), close: () => transport.close() };
}

class SocketTransport {
  readonly #options: SocketsOptions;
  readonly #stores = new ResourceStores();
  readonly #streams = new StreamCount();
  readonly #listeners = new Map<string, Listener>();
  readonly #balancers = new OutsideBalancers((endpoint) => this.#balancerBackends().get(endpoint) ?? []);
  /** Each machine's state when its listeners were last updated. */
  readonly #reconciled = new Map<string, MachineView>();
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
            clock: options.clock,
            factory: options.factory,
          });

    // Write the world file now if there are no machines yet, because nothing else would trigger the write.
    if (options.simulation.names.length === 0) this.#world?.write({});
    this.#unsubscribe = options.simulation.onChange(() => this.#scheduleReconcile());
    this.#scheduleReconcile();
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
        [TRUSTD_PORT, this.#listeners.get(`${view.name}/trustd`)],
        [KUBERNETES_PORT, this.#listeners.get(`${view.name}/kubernetes`)],
      ] as const) {
        const bound = listener?.address();
        if (bound === undefined) continue;
        for (const ip of openAddresses(view.run, view.network, port)) sockets[socketKey(ip, port)] = bound;
      }
    }

    for (const [endpoint, [first]] of this.#balancerBackends())
      if (first !== undefined) sockets[endpoint] ??= this.#balancers.address(endpoint) ?? first;
    return sockets;
  }

  /** Maps each load-balanced endpoint to the sockets of its listening API servers. VIPs are excluded. */
  #balancerBackends(): ReadonlyMap<string, readonly SocketAddress[]> {
    const found = new Map<string, SocketAddress[]>();
    for (const view of this.#options.simulation.views().filter(isRunningView)) {
      const bound = this.#listeners.get(`${view.name}/kubernetes`)?.address();
      const endpoint = endpointOf(view);
      if (bound === undefined || endpoint === undefined) continue;
      if (isFloatingAddress(view, endpoint.host)) continue;

      // An endpoint that is a control plane's own address is not load-balanced.
      if (endpoint.port === KUBERNETES_PORT && isMachineAddress(this.#options.simulation, endpoint.host)) continue;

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

  #scheduleReconcile(): void {
    if (this.#isDirty || this.#isClosed) return;

    this.#isDirty = true;
    this.#work = this.#work
      .then(async () => {
        this.#isDirty = false;
        await this.#reconcile();
      })
      .catch((reason: unknown) => this.#options.onProblem?.(messageOf(reason)));
  }

  /** Adjusts the listeners to the state of the machines. */
  async #reconcile(): Promise<void> {
    const changed = this.#options.simulation.views().filter((view) => this.#isChanged(view));
    if (changed.length === 0) return;
    if (this.#options.servesMachines === false) for (const view of changed) this.#reconciled.set(view.name, view);
    else await Promise.all(changed.map((view) => this.#reconcileMachine(view)));
    await Promise.all([...this.#balancerBackends().keys()].map((endpoint) => this.#balancers.open(endpoint)));
    this.#world?.write(this.sockets(), dnsRecords(this.#options.simulation));
  }

  /** State is immutable, so comparing by identity is enough. */
  #isChanged(view: MachineView): boolean {
    const before = this.#reconciled.get(view.name);
    return before === undefined || before.machine !== view.machine || before.cluster !== view.cluster;
  }

  async #reconcileMachine(view: MachineView): Promise<void> {
    this.#reconciled.delete(view.name);
    await this.#reconcileListener(
      `${view.name}/talos`,
      isRunningView(view) ? this.#desiredTalosListener(view) : undefined,
    );
    await this.#reconcileListener(
      `${view.name}/kubernetes`,
      isRunningView(view) && isApiServer(view) ? this.#desiredKubernetesListener(view) : undefined,
    );
    await this.#reconcileListener(
      `${view.name}/trustd`,
      isRunningView(view) && runsTrustd(view) ? this.#desiredTrustdListener(view) : undefined,
    );
    this.#reconciled.set(view.name, view);
  }

  #desiredTalosListener(view: RunningView): DesiredListener | undefined {
    const { run } = view;
    if (run.api.kind === 'down') {
      // While the secured API starts, connections to the previous API stay open.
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

    const now = new Date(wallClock.now() + view.machine.clockSkewMs);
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
          routes: talosRoutes({
            simulation: this.#options.simulation,
            machine: view.name,
            stores: this.#stores,
            streams: this.#streams,
          }),
          identity,
          version: run.version,
        });
      },
    };
  }

  #desiredTrustdListener(view: RunningView): DesiredListener {
    const { simulation } = this.#options;
    const { run, machine, name } = view;
    const addresses = openAddresses(run, view.network, TRUSTD_PORT);

    return {
      bootId: run.bootId,
      key: JSON.stringify([run.bootId, run.apiGeneration, addresses]),
      addresses,
      reached: reachedAddresses(view),
      port: TRUSTD_PORT,
      keepsOpen: true,
      isSilent: machine.isSilent,
      async make() {
        const authority = talosAuthority(simulation, view);
        if (authority === undefined) return undefined;
        const { pair } = await secureIdentity(view, authority, new Date(wallClock.now() + machine.clockSkewMs));
        return createTalosServer({ routes: trustdRoutes(simulation, name), identity: { pair }, version: run.version });
      },
    };
  }

  #desiredKubernetesListener(view: RunningView): DesiredListener {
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
        const identity = await kubernetesIdentity(view, new Date(wallClock.now() + view.machine.clockSkewMs));
        return identity === undefined
          ? undefined
          : createKubernetesServer({ simulation: this.#options.simulation, machine: view.name, identity });
      },
    };
  }

  async #reconcileListener(id: string, desired: DesiredListener | undefined): Promise<void> {
    const listener = this.#listeners.get(id);
    if (desired === undefined) {
      this.#listeners.delete(id);
      await listener?.close();
      return;
    }

    const current = listener ?? new Listener(this.#options.bindRealAddresses === true);
    this.#listeners.set(id, current);

    // Publish each listener as soon as it is up, even if others are still starting.
    if (await current.reconcile(desired)) this.#publish();
  }

  /** Writes the world file at most once per event loop turn. */
  #publish(): void {
    if (this.#isPublishing || this.#world === undefined) return;
    this.#isPublishing = true;
    setImmediate(() => {
      this.#isPublishing = false;
      if (!this.#isClosed) this.#world?.write(this.sockets(), dnsRecords(this.#options.simulation));
    });
  }
}

function reachedAddresses({ network }: RunningView): readonly string[] {
  return network.addresses.filter(({ isLost, source }) => source !== 'vip' && isLost !== true).map(({ ip }) => ip);
}
