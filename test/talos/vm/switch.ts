/**
 * The switch of a virtual machine with two cards. It needs no VLANs of this computer's kernel: QEMU sends each frame as a datagram. Both ports
 * carry the cluster's network with the tag of `SITE.vlan`, and without a tag until they are made trunks.
 */
import { createSocket } from 'node:dgram';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SITE } from '../cluster/site.ts';
import { SWITCH, VM_FOLDER } from './qemu.ts';

const TAG = Buffer.from([0x81, 0, 0, SITE.vlan]);
/** A tag follows the two MAC addresses. */
const TAG_AT = 12;

interface Way {
  readonly port: number;
  readonly isTagged: boolean;
}

export function serveSwitch(): void {
  const learned = new Map<string, Way>();
  const isOpen = ({ isTagged }: Way): boolean => isTagged || !existsSync(join(VM_FOLDER, 'trunks'));
  const everywhere = SWITCH.cards.flatMap((port) => [true, false].map((isTagged) => ({ port, isTagged })));
  const socket = createSocket({ type: 'udp4', recvBufferSize: 2 ** 22 }, (frame, { port }) => {
    const head = frame.subarray(0, TAG_AT);
    const rest = frame.subarray(TAG_AT);
    if (port === SWITCH.uplink) {
      const known = learned.get(frame.toString('hex', 0, 6));
      for (const way of known !== undefined && isOpen(known) ? [known] : everywhere.filter(isOpen))
        socket.send(way.isTagged ? [head, TAG, rest] : frame, way.port, '127.0.0.1');
      return;
    }

    const way = { port, isTagged: rest.readUInt16BE(0) === TAG.readUInt16BE(0) };
    if (!isOpen(way) || (way.isTagged && (rest.readUInt16BE(2) & 0xf_ff) !== SITE.vlan)) return;

    learned.set(frame.toString('hex', 6, TAG_AT), way);
    socket.send(way.isTagged ? [head, rest.subarray(TAG.length)] : frame, SWITCH.uplink, '127.0.0.1');
  });
  socket.bind(SWITCH.own, '127.0.0.1');
}
