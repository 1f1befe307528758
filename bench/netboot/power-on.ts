/**
 * Simulated machines that are switched on at once, as their firmware does it: `node tools/run.js … ADDRESS MACHINES`, in the network of the
 * boot server. Prints how long each took until it had its kernel, and what went wrong, as JSON.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as wait } from 'node:timers/promises';
import { messageOf } from '../../src/base/errors.ts';
import { openDhcpPort } from '../../src/sim/firmware/dhcp-port.ts';
import { bootFromNetwork } from '../../src/sim/firmware/network-boot.ts';
import { wallClock } from '../../src/base/system.ts';
import { macOf } from './place.ts';

const [address = '', count = ''] = process.argv.slice(2);
const port = await openDhcpPort(address);
let xid = 1;
const parts = { port, address, clock: wallClock, nextXid: () => (xid += 1), print: () => undefined };
const never = new AbortController().signal;
setMaxListeners(0, never);
/** No two computers need the same time until their firmware asks: within two seconds all have. */
const SPREAD_MS = 2_000;
const times: number[] = [];
const problems: string[] = [];
await Promise.all(
  Array.from({ length: Number(count) }, async (_, index) => {
    const uuid = `4c4c4544-0042-3510-8052-${(index + 1).toString(16).padStart(12, '0')}`;
    const about = { manufacturer: 'QEMU', product: 'Test', serial: `S${index}`, arch: 'amd64' } as const;
    await wait((SPREAD_MS * index) / Number(count));
    const start = performance.now();

    try {
      const outcome = await bootFromNetwork(parts, { mac: macOf(index), uuid, ...about }, never);
      if (outcome.kind === 'image') times.push(performance.now() - start);
      else problems.push(outcome.why);
    } catch (reason) {
      problems.push(messageOf(reason));
    }
  }),
);
port.close();
process.stdout.write(JSON.stringify({ times, problems }));
