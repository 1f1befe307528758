/** Shares this computer's DHCP client port (68) among the simulated machines. Each receives only the replies to its own requests. */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { readReply, type DhcpReply } from './dhcp.ts';

export interface DhcpPort {
  /** Broadcasts the message, or sends it to port 4011 of `server`. */
  send(message: Buffer, server?: string): void;
  /** Subscribes to the replies for a transaction id. Returns the unsubscribe function. */
  onReply(xid: number, listener: (reply: DhcpReply) => void): () => void;
  close(): void;
}

/** `address` selects the interface that the machines use. */
export async function openDhcpPort(address: string): Promise<DhcpPort> {
  const sockets: Socket[] = [];
  const listeners = new Map<number, (reply: DhcpReply) => void>();
  const open = async (at: string | undefined): Promise<Socket> => {
    // Use a large buffer, since a rack that boots at once gets a thousand replies in a burst.
    const socket = createSocket({ type: 'udp4', reuseAddr: true, recvBufferSize: 4 * 2 ** 20 });
    sockets.push(socket);
    socket.on('message', (message) => {
      const reply = readReply(message);
      if (reply !== undefined) listeners.get(reply.xid)?.(reply);
    });
    const listening = once(socket, 'listening');
    if (at === undefined) socket.bind(68);
    else socket.bind(68, at);
    await listening;

    return socket;
  };
  const close = (): void => {
    for (const socket of sockets.splice(0)) socket.close();
  };

  try {
    // Two sockets are needed: one on all addresses to receive broadcasts, and one on the interface's address to send them.
    await open(undefined);
    const speaker = await open(address);
    speaker.setBroadcast(true);

    return {
      send: (message, server) =>
        server === undefined ? speaker.send(message, 67, '255.255.255.255') : speaker.send(message, 4011, server),
      onReply(xid, listener) {
        listeners.set(xid, listener);
        return () => listeners.delete(xid);
      },
      close,
    };
  } catch (reason) {
    close();
    throw reason;
  }
}
