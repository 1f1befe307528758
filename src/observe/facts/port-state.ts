/** Explains a port's state to the user. A filtered port, a refused connection and a missing route have different causes and fixes. */

/**
 * `filtered` means no answer at all. With `no-host`, a router, a firewall or the local interface reports the host as
 * unreachable. With `no-route`, this computer has no route, and with `barred` it blocks the connection.
 */
export type PortState = 'open' | 'refused' | 'filtered' | 'no-host' | 'no-route' | 'barred';

export interface PortProbeResult {
  readonly address: string;
  readonly port: number;
  readonly state: PortState;
}

/** This says why this computer cannot send packets to a machine. */
export type Barrier = PortState & ('no-route' | 'barred');

/** Returns a clause without a full stop: `10.0.4.102:50000 gives no answer at all: …`. */
export function describePort({ address, port, state }: PortProbeResult): string {
  return `${address.includes(':') ? `[${address}]` : address}:${port} ${PORT_STATE_TEXTS[state]}`;
}

/** Describes a barrier without naming the address. */
export function describeBarrier(barrier: Barrier): string {
  return BARRIERS[barrier];
}

/** Returns the next step for the user, as a full sentence. */
export function portHint(state: PortState, platform?: string): string {
  return mayLackPermission(state, platform) ? `${HINTS[state]} ${LOCAL_NETWORK_HINT}` : HINTS[state];
}

/** On macOS, a program without the Local Network permission gets the same error as for an unused address. */
export function mayLackPermission(state: PortState, platform: string = process.platform): boolean {
  return state === 'no-host' && platform === 'darwin';
}

export const LOCAL_NETWORK_HINT =
  'If no machine answers, allow your terminal in System Settings > Privacy & Security > Local Network.';

const PORT_STATE_TEXTS: Readonly<Record<PortState, string>> = {
  open: 'is open, but does not respond',
  refused: 'refuses connections (a host is up, but nothing listens on the port)',
  filtered: 'times out (host down, or port filtered)',
  'no-host': 'cannot be reached (no machine on the network has this address)',
  'no-route': 'cannot be reached (this computer has no route to its network)',
  barred: 'is blocked by this computer',
};

const BARRIERS: Readonly<Record<Barrier, string>> = {
  'no-route': 'this computer has no route to its network',
  barred: 'this computer blocks the connection',
};

const HINTS: Readonly<Record<PortState, string>> = {
  open: 'A machine that has just started needs a minute. If this persists, check its console. Talos may be hung, or another program may use the port. A reboot often fixes it.',
  refused:
    'Wait for the machine to boot. If this persists, the machine does not run Talos (check its console and boot media), or a firewall rejects the port.',
  filtered: 'Check that it is powered on, has this address, and that no firewall blocks TCP port 50000.',
  'no-host':
    'Check the power, cable, VLAN and address of the machine. `ichor discover` lists the addresses that answer.',
  'no-route': 'Check the route or VPN to its network on this computer, and `network.subnet`.',
  barred: 'Allow outgoing TCP port 50000 in the firewall of this computer.',
};

/** Describes one phase of a machine's absence: it is either up with the Talos port closed, or not responding at all. */
export interface AwayPhase {
  readonly isUp: boolean;
  /** Set if no packet for the machine leaves this computer. */
  readonly barrier?: Barrier;
  /** The time is in milliseconds since the epoch, by the run's clock. */
  readonly since: number;
}
