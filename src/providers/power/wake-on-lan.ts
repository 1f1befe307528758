/** Wake-on-LAN. It can only power on, and gives no feedback: success shows when Talos answers. */
import { sleep } from '../../base/system.ts';
import { READ_TIMEOUT_MS, callWithDeadline } from './device.ts';
import type { PowerMethod } from './port.ts';
import type { DeviceAccess } from './transport.ts';

/** Packets are repeated, since UDP may lose some. */
const REPEATS = 3;

export function createWakeOnLan(
  { macs, broadcast }: { readonly macs: readonly string[]; readonly broadcast: string | undefined },
  { wire, clock }: Pick<DeviceAccess, 'wire' | 'clock'>,
): PowerMethod {
  const packets = macs.map((mac) => Buffer.from('ff'.repeat(6) + mac.replaceAll(/[:-]/g, '').repeat(16), 'hex'));
  const send = (): Promise<unknown> => Promise.all(packets.map((packet) => wire.broadcast(packet, broadcast)));

  return {
    name: 'wol',
    async on(signal) {
      for (let round = 0; round < REPEATS; round += 1) {
        await callWithDeadline({ clock, label: 'Wake-on-LAN', ms: READ_TIMEOUT_MS }, signal, send);
        await sleep(clock, 100, signal);
      }
    },
  };
}
