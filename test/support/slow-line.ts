/**
 * A slow, lossy line between two TUN devices, `near` and `far`. It delays whole packets, so TCP's handshake is slow too. It also puts TLS in
 * front of the simulated Image Factory. Runs in a network namespace, in a folder with `tls.key`, `tls.crt` and `world.json`.
 */
import { execFileSync } from 'node:child_process';
import { openSync, read, readFileSync, write } from 'node:fs';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';

const DELAY_MS = Number(process.argv[2]);
const contacted = new Set<string>();

/** Node.js has no ioctl. The request is TUNSETIFF with IFF_TUN and IFF_NO_PI. */
function openTun(name: string): number {
  const device = openSync('/dev/net/tun', 'r+');
  const attach = `import fcntl, struct; fcntl.ioctl(3, 0x400454ca, struct.pack('16sH22x', b'${name}', 0x1001))`;
  execFileSync('python3', ['-c', attach], { stdio: ['ignore', 'inherit', 'inherit', device] });
  return device;
}

/** The first SYN to each address and port is lost. */
function isLost(packet: Buffer): boolean {
  const isSyn = packet[0] === 0x45 && packet[9] === 6 && packet[33] === 0x02;
  if (!isSyn) return false;

  const target = `${packet.subarray(16, 20).join('.')}:${packet.readUInt16BE(22)}`;
  if (contacted.has(target)) return false;

  contacted.add(target);
  process.stdout.write(`lost ${target}\n`);
  return true;
}

function relay(from: number, to: number): void {
  read(from, (error, size, buffer) => {
    if (error) throw error;
    const packet = Buffer.from(buffer.buffer, buffer.byteOffset, size);
    if (!isLost(packet)) setTimeout(() => write(to, packet, () => undefined), DELAY_MS);
    relay(from, to);
  });
}

const near = openTun('near');
const far = openTun('far');
relay(near, far);
relay(far, near);

// A line on standard input makes every address new again. A blocked read would hold up an ordinary exit.
process.stdin.on('data', () => contacted.clear()).on('end', () => process.kill(process.pid, 'SIGKILL'));

createServer({ key: readFileSync('tls.key'), cert: readFileSync('tls.crt') }, (client) => {
  const { factory } = JSON.parse(readFileSync('world.json', 'utf8'));
  pipeline(client, connect(factory), client, () => undefined);
}).listen(443, process.argv[3], () => process.stdout.write('ready\n'));
