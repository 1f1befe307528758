/**
 * The world file directs a command to simulated machines instead of the real network. It maps each `address:port` of the spec to the
 * simulator's socket, and gives the simulation's speed. Only the dialled socket changes: certificates are still checked against the spec's
 * names and addresses.
 */
import { readFileSync, statSync } from 'node:fs';
import { isIP, type Socket } from 'node:net';
import { IchorError, messageOf } from './errors.ts';
import { refuseNewerFormat } from './format-version.ts';

export interface SocketAddress {
  readonly host: string;
  readonly port: number;
}

export interface World {
  readonly v: 1;
  /** The simulation's speed relative to the wall clock. Every wait and deadline is divided by it. */
  readonly speed: number;
  /** Process id of the simulator, for messages. */
  readonly pid: number;
  /** `10.0.4.101:50000` (IPv6 in brackets) → the loopback socket behind it at this moment. */
  readonly sockets: Readonly<Record<string, SocketAddress>>;
  /**
   * Certificate fingerprints of simulated services (SHA-256, lower-case hexadecimal), keyed like `sockets`. They replace the spec's pins,
   * since the simulator cannot present the real certificates.
   */
  readonly fingerprints?: Readonly<Record<string, string>>;
  /** The address of each machine that has a DNS name. */
  readonly names?: Readonly<Record<string, string>>;
  /** The simulation's clock server, which serves the time and timers. Absent in files of older versions. */
  readonly clock?: SocketAddress;
  /** The plain HTTP socket of all simulated Image Factories. Absent in files of older versions. */
  readonly factory?: SocketAddress;
}

/** Maps `host:port` to the socket to connect to; undefined if there is none. */
export interface Dialer {
  dial(host: string, port: number): SocketAddress | undefined;
  /** Present if a proxy is configured. Clients must then open their TCP connections through it. */
  readonly proxies?: ProxyRoutes;
  /** Resolves a DNS name; empty if the lookup fails. Absent in a simulation. */
  readonly resolve?: (name: string) => Promise<readonly string[]>;
  /** The address that a DNS name has in a simulation. */
  readonly simulatedAddress?: (name: string) => string | undefined;
}

export interface ProxyRoutes {
  /** Connects directly or through the proxy. `signal` aborts the attempt, but not an established connection. */
  connect(address: SocketAddress, signal: AbortSignal): Promise<Socket>;
  /** The proxy's URL with its login, if the last connection to the address went through it. */
  usedFor(address: SocketAddress): string | undefined;
}

/** The placeholder address under which the world file lists the socket of all simulated BMCs and plugs. */
export const SIMULATED_POWER = { host: 'power.invalid', port: 80 } as const;
/** The login of all simulated BMCs and plugs. Real credentials are never sent to them. */
export const SIMULATED_LOGIN = { username: 'admin', password: 'simulated' } as const;

/** The real network: addresses are dialled unchanged. */
export const directDialer: Dialer = {
  dial: (host, port) => ({ host, port }),
  async resolve(name) {
    const { lookup } = await import('node:dns/promises');
    return (await lookup(name, { all: true }).catch(() => [])).map(({ address }) => address);
  },
};

export function socketKey(host: string, port: number): string {
  return isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`;
}

export function parseWorld(text: string, file: string): World {
  const refuse = (why: string): never => {
    throw new IchorError('invalid-input', `${file} is not a world file that this version of Ichor can read: ${why}`, {
      hint: 'Start `ichor sim` again and pass the world file that it writes.',
    });
  };
  let value: unknown;

  try {
    value = JSON.parse(text);
  } catch (reason) {
    return refuse(messageOf(reason));
  }

  refuseNewerFormat(value, file, 1);
  if (!isWorld(value)) return refuse('expected {"v": 1, "speed": …, "pid": …, "sockets": {…}}');

  return value;
}

/** The certificate fingerprint of a simulated service; empty if the world file has none for this address. */
export function readFingerprint(file: string, host: string, port: number): string {
  return parseWorld(readFileSync(file, 'utf8'), file).fingerprints?.[socketKey(host, port)] ?? '';
}

/** A fetch that routes requests to the simulated Image Factories; undefined if there are none. */
export function createFactoryFetch(file: string): ((url: string, init?: RequestInit) => Promise<Response>) | undefined {
  const { factory } = parseWorld(readFileSync(file, 'utf8'), file);
  if (factory === undefined) return undefined;

  return (address, init) => {
    const url = new URL(address);
    const headers = new Headers(init?.headers);
    headers.set('x-forwarded-host', url.host);
    return fetch(`http://${socketKey(factory.host, factory.port)}${url.pathname}${url.search}`, { ...init, headers });
  };
}

/** Reads the file again whenever it has changed: addresses move while a cluster comes up. */
export function createWorldDialer(file: string): Dialer {
  let stamp = -1;
  let world: World | undefined;
  const current = (): World | undefined => {
    const now = statSync(file, { throwIfNoEntry: false })?.mtimeMs;
    // A missing world file means that the simulation has ended, so no machine is reachable.
    if (now === undefined) return undefined;

    if (world === undefined || now !== stamp) {
      world = parseWorld(readFileSync(file, 'utf8'), file);
      stamp = now;
    }

    return world;
  };

  return {
    dial: (host, port) => current()?.sockets[socketKey(host, port)],
    simulatedAddress: (name) => current()?.names?.[name],
  };
}

function isWorld(value: unknown): value is World {
  return (
    typeof value === 'object' &&
    value !== null &&
    'v' in value &&
    value.v === 1 &&
    'speed' in value &&
    typeof value.speed === 'number' &&
    value.speed > 0 &&
    'pid' in value &&
    typeof value.pid === 'number' &&
    'sockets' in value &&
    typeof value.sockets === 'object' &&
    value.sockets !== null
  );
}
