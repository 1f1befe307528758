/**
 * The network, clock and folders that a command uses, either real or simulated. No other file locates the user's state and cache folders, so a
 * simulated run cannot leave data that a real run would read.
 */
import { join } from 'node:path';
import { createProxySelector } from '../../base/proxy.ts';
import { IchorError } from '../../base/errors.ts';
import { wallClock, type Clock } from '../../base/system.ts';
import { createFactoryFetch, createWorldDialer, type Dialer } from '../../base/world.ts';
import type { Fetch } from '../../images/http.ts';
import { proxiedFetch } from '../../images/proxied-fetch.ts';
import type { KubernetesConnector, KubernetesCredentials } from '../../kubernetes/port.ts';
import type { PortProbe } from '../../observe/discovery/tcp-probe.ts';
import type { ProxmoxConnector } from '../../providers/proxmox/port.ts';
import { createFileStore } from '../../store/file-store.ts';
import { stateDirectory, type StateEnvironment } from '../../store/paths.ts';
import type { Store } from '../../store/port.ts';
import type { TalosConnector, TalosCredentials } from '../../talos-api/port.ts';
import type { Relay } from '../../providers/power/relayed-transport.ts';
import { networkDialer } from '../../base/proxy-routes.ts';
import { retryingFetch } from '../../images/retrying-fetch.ts';

export interface Environment {
  readonly clock: Clock;
  readonly dialer: Dialer;
  /** The fetch function for Image Factory requests. Undefined in a simulation without an Image Factory. */
  readonly fetchImages: Fetch | undefined;
  /** Holds locks, journals, notes, the boot server's records, and the state that replicas share. */
  readonly store: Store;
  /** Holds etcd snapshots. Also holds the store, unless a different store is configured. */
  readonly stateFolder: string;
  /** The path of a volume that replicas share. If set, etcd snapshots are stored there instead of in `stateFolder`. */
  readonly volume?: string;
  /** True if Ichor runs in a pod without a `volume`, so that local files are lost when the pod is deleted. */
  readonly isStateLostWithPod?: boolean;
  /** Holds downloaded images. */
  readonly imageFolder: string;
  /** The path of the simulator's world file. Set only if the machines are simulated. */
  readonly simulated?: string;
  /** Makes steps poll less often than on real machines. */
  readonly minPauseMs?: (quietMs: number) => number;
  /** The user's own credentials. If one is absent, Ichor issues an admin's certificate from the secrets bundle. */
  readonly credentials?: { readonly talos?: TalosCredentials; readonly kubernetes?: KubernetesCredentials };
  /** Connectors that replace sockets when the simulation runs in this process. */
  readonly ports?: {
    readonly talos: TalosConnector;
    readonly kubernetes: KubernetesConnector;
    readonly probe: PortProbe;
    readonly proxmox?: ProxmoxConnector;
    readonly power?: Relay;
  };
}

export function realEnvironment(places: StateEnvironment): Environment {
  const given = places.env['XDG_CACHE_HOME'];
  const cache = given !== undefined && given.startsWith('/') ? given : join(places.homeDir, '.cache');

  return {
    clock: wallClock,
    dialer: networkDialer(places.env, wallClock),
    fetchImages: webFetch(places),
    store: createFileStore(stateDirectory(places)),
    stateFolder: stateDirectory(places),
    imageFolder: join(cache, 'ichor', 'images'),
  };
}

/** The fetch function for all outside requests. It follows the network policy, and honours `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`. */
export function webFetch({ env }: Pick<StateEnvironment, 'env'>, ca?: string): Fetch {
  return retryingFetch(proxiedFetch(createProxySelector(env), ca), wallClock);
}

/** The fetch function for Image Factory requests. Throws in a simulation that has no factory. */
export function factoryFetchOf({ fetchImages, simulated }: Environment): Fetch {
  if (fetchImages !== undefined) return fetchImages;

  throw new IchorError('unsupported', `the simulation ${simulated} has no Image Factory`, {
    hint: 'Start `ichor sim` again with this version of Ichor.',
  });
}

export function simulatedEnvironment(worldFile: string, clock: Clock): Environment {
  const stateFolder = simulatedState(worldFile);
  return {
    clock,
    dialer: createWorldDialer(worldFile),
    fetchImages: createFactoryFetch(worldFile),
    store: createFileStore(stateFolder),
    stateFolder,
    // `_images` cannot collide with a cluster's folder name: see `toPathSegment`.
    imageFolder: join(stateFolder, '_images'),
    simulated: worldFile,
  };
}

/** The state folder for simulated runs. It is beside the world file, and is removed with it. */
export function simulatedState(worldFile: string): string {
  return `${worldFile}.state`;
}
