/** Receives sockets from systemd (sd_listen_fds), so that ports below 1024 need no privileges. */
import { IchorError } from '../../base/errors.ts';
import type { PassedSockets } from '../../netboot/passed-sockets.ts';
import { portOfDescriptor, type OpenPort } from './port-owner.ts';

/** Descriptors 0 to 2 are stdin, stdout and stderr. */
const FIRST_DESCRIPTOR = 3;

const ROLES = ['dhcp', 'proxydhcp', 'tftp', 'http'] as const satisfies readonly (keyof PassedSockets)[];

export interface SocketActivationContext {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly pid: number;
  portOf?(descriptor: number): OpenPort | undefined;
}

/** Assigns each socket a role by its `FileDescriptorName=`, falling back to its port. */
export function passedSockets({ env, pid, portOf = portOfDescriptor }: SocketActivationContext): PassedSockets {
  // A child of the intended process inherits the variables, but not the sockets.
  if (env['LISTEN_PID'] !== String(pid)) return {};

  const names = (env['LISTEN_FDNAMES'] ?? '').split(':');
  const found: { -readonly [Role in keyof PassedSockets]: PassedSockets[Role] } = {};

  for (let index = 0; index < Number(env['LISTEN_FDS'] ?? 0); index += 1) {
    const descriptor = FIRST_DESCRIPTOR + index;
    const port = portOf(descriptor);
    const role = ROLES.find((one) => one === names[index]) ?? roleOf(port);
    if (role === undefined || found[role] !== undefined) throw unexpectedSocketError(names[index], port);
    found[role] = descriptor;
  }

  return found;
}

function roleOf(open: OpenPort | undefined): keyof PassedSockets | undefined {
  if (open?.protocol === 'tcp') return 'http';
  const roles = { 67: 'dhcp', 4011: 'proxydhcp', 69: 'tftp' } as const;
  return open?.port === 67 || open?.port === 4011 || open?.port === 69 ? roles[open.port] : undefined;
}

function unexpectedSocketError(name: string | undefined, open: OpenPort | undefined): IchorError {
  const what = open === undefined ? 'a socket' : `${open.protocol.toUpperCase()} port ${open.port}`;
  return new IchorError(
    'invalid-input',
    `systemd passes ${what} (${name || 'unnamed'}), which the boot server does not use`,
    {
      hint: 'The boot server accepts UDP ports 67, 4011 and 69 and one TCP port, each once. `ichor serve netboot --recipe systemd` prints matching units.',
    },
  );
}
