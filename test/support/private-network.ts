/** A network of its own, in which simulated machines have the very addresses of the spec and commands need no world file. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';

/** A program, without its end: what is put behind it runs in the network. */
export interface PrivateNetwork {
  readonly launcher: readonly string[];
  close(): void;
}

/** As root, or where users may make namespaces. */
export function canMakeNetwork(): boolean {
  return spawnSync('unshare', ['-rn', 'ip', 'link', 'set', 'lo', 'up']).status === 0;
}

/** `subnet` is the first three numbers of a /24; all its addresses are local there. Ends with `close`, or with this process. */
export async function makeNetwork(subnet: string): Promise<PrivateNetwork> {
  const commands = [
    'link set lo up',
    ...Array.from({ length: 254 }, (_, at) => `addr add ${subnet}.${at + 1}/32 dev lo`),
  ];

  // It lives as long as its standard input.
  const holder = spawn(
    'unshare',
    ['-rn', 'sh', '-c', `ip -batch - <<'END' && echo ready && cat\n${commands.join('\n')}\nEND`],
    {
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  await once(holder.stdout, 'data');

  return {
    launcher: ['nsenter', '--target', String(holder.pid), '--user', '--net', '--preserve-credentials'],
    close: () => holder.stdin.end(),
  };
}
