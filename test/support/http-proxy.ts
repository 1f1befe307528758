/** A forward proxy on loopback. It knows the hosts that it is given, each as a port on loopback, and refuses all others. */
import { createServer, request, type IncomingMessage } from 'node:http';
import { once } from 'node:events';
import { connect, createServer as createTcpServer, type Server, type Socket } from 'node:net';

export interface TestProxy {
  /** `127.0.0.1:PORT` */
  readonly address: string;
  /** `CONNECT host:port`, `GET url`. */
  readonly asked: string[];
  close(): void;
}

export async function listenOnLoopback(server: Server): Promise<number> {
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the server does not listen');
  return address.port;
}

export async function startProxy(hosts: Readonly<Record<string, number>>, login?: string): Promise<TestProxy> {
  const asked: string[] = [];
  const sockets = new Set<Socket>();
  const refusalOf = (
    { method = '', url = '', headers }: IncomingMessage,
    port: number | undefined,
  ): number | undefined => {
    asked.push(`${method} ${url}`);
    if (login !== undefined && headers['proxy-authorization'] !== `Basic ${btoa(login)}`) return 407;
    return port === undefined ? 403 : undefined;
  };
  const server = createServer((incoming, response) => {
    const { host, pathname, search } = new URL(incoming.url ?? '');
    const refusal = refusalOf(incoming, hosts[host]);
    if (refusal !== undefined) return void response.writeHead(refusal).end();

    const options = { host: '127.0.0.1', port: hosts[host], method: incoming.method, path: `${pathname}${search}` };
    incoming.pipe(
      request(options, (answer) => void answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))),
    );
  });
  server.on('connection', (socket) => void sockets.add(socket.on('error', () => undefined)));
  server.on('connect', (incoming, client) => {
    const port = hosts[incoming.url ?? ''];
    const refusal = refusalOf(incoming, port);
    if (refusal !== undefined || port === undefined) return void client.end(`HTTP/1.1 ${refusal ?? 403} No\r\n\r\n`);

    const target = connect(port, '127.0.0.1', () => {
      client.write('HTTP/1.1 200 OK\r\n\r\n');
      client.pipe(target).pipe(client);
    });
    sockets.add(target.on('error', () => client.destroy()));
  });

  return {
    address: `127.0.0.1:${await listenOnLoopback(server)}`,
    asked,
    close() {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}

/** The same in SOCKS5 (RFC 1928 and 1929), for IPv4 addresses and names. */
export async function startSocksProxy(hosts: Readonly<Record<string, number>>, login: string): Promise<TestProxy> {
  const asked: string[] = [];
  const sockets = new Set<Socket>();
  const serve = async (client: Socket): Promise<unknown> => {
    const answer = async (...bytes: number[]): Promise<Buffer> => {
      client.write(Buffer.from(bytes));
      return (await once(client, 'data'))[0];
    };
    await once(client, 'data');
    const given = await answer(5, 2);
    const end = 2 + given.readUInt8(1);
    if (`${given.toString('utf8', 2, end)}:${given.toString('utf8', end + 1)}` !== login)
      return client.end(Buffer.from([1, 1]));

    const wanted = await answer(1, 0);
    const host = wanted[3] === 1 ? wanted.subarray(4, 8).join('.') : wanted.subarray(5, -2).toString();
    const address = `${host}:${wanted.readUInt16BE(wanted.length - 2)}`;
    const port = hosts[address];
    asked.push(`CONNECT ${address}`);
    client.write(Buffer.from([5, port === undefined ? 5 : 0, 0, 1, 0, 0, 0, 0, 0, 0]));
    if (port === undefined) return client.end();

    const target = connect(port, '127.0.0.1').on('error', () => client.destroy());
    sockets.add(target);
    return client.pipe(target).pipe(client);
  };
  const server = createTcpServer((client) => {
    sockets.add(client.on('error', () => undefined));
    serve(client).catch(() => client.destroy());
  });

  return {
    address: `127.0.0.1:${await listenOnLoopback(server)}`,
    asked,
    close() {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}
