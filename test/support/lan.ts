/**
 * A network for machines that boot: a switch, a home router that gives out addresses (dnsmasq), and a place for the boot server, each in a
 * network namespace of its own. Nothing of it touches the interfaces of this machine. Needs root.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';

const ROUTER = '10.0.4.1';
const BOOT_SERVER = '10.0.4.2';

export interface Lan {
  /** Runs a command as the boot server: put it before the program. */
  readonly bootServer: readonly string[];
  readonly router: readonly string[];
  /** A new port of the switch; the command runs a virtual machine that is plugged into it. */
  plug(): { readonly tap: string; readonly launcher: readonly string[] };
  /** Puts an interface of another namespace on the switch. */
  join(namespace: string, port: string, address: string): void;
  /** From now on nobody gives out addresses. */
  stopDhcp(): void;
  /** What the router said so far. */
  said(): string;
  close(): void;
}

/** Undefined when it can be made; else why not. */
export function whyNoLan(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs root on Linux';

  for (const program of ['ip', 'dnsmasq'])
    if (spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0)
      return `${program} is missing: npm run test:setup`;

  const probe = `ichor-probe-${process.pid}`;
  const made = spawnSync('ip', ['netns', 'add', probe], { encoding: 'utf8' });
  const tap = spawnSync('ip', ['-n', probe, 'tuntap', 'add', 'tap0', 'mode', 'tap'], { encoding: 'utf8' });
  spawnSync('ip', ['netns', 'delete', probe]);
  if (made.status !== 0) return `no network namespaces: ${made.stderr.trim()}`;

  return tap.status === 0 ? undefined : `no tap devices: ${tap.stderr.trim()}`;
}

export async function makeLan(dnsmasq: readonly string[] = []): Promise<Lan> {
  const name = (part: string): string => `ichor-${part}-${process.pid}`;
  const lan = name('lan');
  const router = name('router');
  const boot = name('boot');
  let dhcp: ChildProcess | undefined;
  let said = '';
  let ports = 0;
  const close = (): void => {
    dhcp?.kill('SIGKILL');
    for (const namespace of [lan, router, boot]) spawnSync('ip', ['netns', 'delete', namespace]);
  };
  const join = (namespace: string, port: string, address: string): void => {
    ip('-n', lan, 'link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', namespace);
    ip('-n', lan, 'link', 'set', port, 'master', 'br0', 'up');
    ip('-n', namespace, 'address', 'add', address, 'dev', 'eth0');
    ip('-n', namespace, 'link', 'set', 'eth0', 'up');
    ip('-n', namespace, 'link', 'set', 'lo', 'up');
  };

  try {
    for (const namespace of [lan, router, boot]) ip('netns', 'add', namespace);
    ip('-n', lan, 'link', 'add', 'br0', 'type', 'bridge');
    ip('-n', lan, 'link', 'set', 'br0', 'up');

    for (const [namespace, port, address] of [
      [router, 'router', ROUTER],
      [boot, 'boot', BOOT_SERVER],
    ] as const) {
      join(namespace, port, `${address}/24`);
    }

    ip('-n', router, 'address', 'add', 'fd77::1/64', 'dev', 'eth0', 'nodad');
    // Without a router for IPv6 old iPXE waits for one for 13 seconds.
    const child = spawn('ip', [
      ...`netns exec ${router} dnsmasq --no-daemon --conf-file=/dev/null --port=0 --log-dhcp`.split(' '),
      ...'--user=root --no-ping --leasefile-ro --interface=eth0 --enable-ra'.split(' '),
      ...'--dhcp-range=10.0.4.50,10.0.4.99,255.255.255.0,1h --dhcp-range=fd77::,ra-stateless,64'.split(' '),
      ...dnsmasq,
    ]);
    dhcp = child;
    await new Promise<void>((resolve, reject) => {
      let isReady = false;
      child.stderr.on('data', (piece: Buffer) => {
        said += piece.toString();
        // Looked for again and again in all that it says about a thousand machines, the text would stop dnsmasq.
        isReady ||= said.includes('DHCP, IP range');
        if (isReady) resolve();
      });
      child.once('exit', () => reject(new Error(said)));
    });
  } catch (reason) {
    close();
    throw reason;
  }

  return {
    bootServer: ['ip', 'netns', 'exec', boot],
    router: ['ip', 'netns', 'exec', router],
    plug() {
      ports += 1;
      const tap = `vm${ports}`;
      ip('-n', lan, 'tuntap', 'add', tap, 'mode', 'tap');
      ip('-n', lan, 'link', 'set', tap, 'master', 'br0', 'up');
      return { tap, launcher: ['ip', 'netns', 'exec', lan] };
    },
    join,
    stopDhcp: () => void dhcp?.kill('SIGKILL'),
    said: () => said,
    close,
  };
}

function ip(...args: readonly string[]): void {
  const { status, stderr } = spawnSync('ip', [...args], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`ip ${args.join(' ')}: ${stderr}`);
}
