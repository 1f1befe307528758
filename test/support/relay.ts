/**
 * Another network behind a router, which passes DHCP on by a real relay (dnsmasq): to the DHCP server of the first network, and to the boot server
 * there. Its machines are in 10.0.9.0/24.
 */
import { spawn, spawnSync } from 'node:child_process';
import type { Lan } from './lan.ts';

const ROUTER = '10.0.9.1';
const SUBNET = '10.0.9.0/24';
/** Of the same router in the first network. */
const OUTSIDE = '10.0.4.9';

export async function makeFarLan(lan: Lan): Promise<Pick<Lan, 'plug' | 'said' | 'close'>> {
  const far = `ichor-far-${process.pid}`;
  const inFar = ['ip', 'netns', 'exec', far];
  let ports = 0;
  let said = '';
  run(['ip', 'netns', 'add', far]);
  lan.join(far, 'outside', `${OUTSIDE}/24`);
  run([...inFar, 'ip', 'link', 'add', 'br0', 'type', 'bridge']);
  run([...inFar, 'ip', 'link', 'set', 'br0', 'up']);
  run([...inFar, 'ip', 'address', 'add', `${ROUTER}/24`, 'dev', 'br0']);
  run([...inFar, 'ip', 'address', 'add', 'fd78::1/64', 'dev', 'br0', 'nodad']);
  run([...inFar, 'sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward']);
  for (const near of [lan.bootServer, lan.router]) run([...near, 'ip', 'route', 'add', SUBNET, 'via', OUTSIDE]);
  const [program = '', ...before] = inFar;
  const relay = spawn(program, [
    ...before,
    ...'dnsmasq --no-daemon --conf-file=/dev/null --port=0 --log-dhcp --user=root'.split(' '),
    ...['10.0.4.1', '10.0.4.2'].map((server) => `--dhcp-relay=${ROUTER},${server}`),
    // Without a router for IPv6 old iPXE waits for one for 13 seconds.
    '--enable-ra',
    '--dhcp-range=fd78::,ra-stateless,64',
  ]);
  await new Promise<void>((resolve, reject) => {
    relay.stderr.on('data', (piece: Buffer) => {
      said += piece.toString();
      if (said.includes('DHCP relay from')) resolve();
    });
    relay.once('exit', () => reject(new Error(said)));
  });

  return {
    plug() {
      ports += 1;
      const tap = `vm${ports}`;
      run([...inFar, 'ip', 'tuntap', 'add', tap, 'mode', 'tap']);
      run([...inFar, 'ip', 'link', 'set', tap, 'master', 'br0', 'up']);
      return { tap, launcher: inFar };
    },
    said: () => said,
    close() {
      relay.kill('SIGKILL');
      spawnSync('ip', ['netns', 'delete', far]);
    },
  };
}

function run([program = '', ...args]: readonly string[]): void {
  const { status, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} ${args.join(' ')}: ${stderr}`);
}
