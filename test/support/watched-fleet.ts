/** `ichor watch` on a simulated fleet, with a receiver for its webhooks. All is closed with the test. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { simulatedFleet, type CommandOptions } from './simulated-fleet.ts';
import { poll } from './poll.ts';

export interface Received {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly status: number;
}

export async function openReceiver() {
  const requests: Received[] = [];
  const answer = { status: 200, headers: {} };
  const server = createServer((request, response) => {
    void textOf(request).then((body) => {
      requests.push({ path: request.url ?? '', headers: request.headers, body, status: answer.status });
      response.writeHead(answer.status, answer.headers).end(request.url);
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close().closeAllConnections());

  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests,
    answer,
    /** What the plain JSON webhook at `/` has taken: `firing home NodeDown node-3`. */
    told: (): string[] =>
      requests
        .filter(({ path, status }) => path === '/' && status === 200)
        .map(({ body }) => JSON.parse(body))
        .flatMap(({ cluster, alerts }) =>
          alerts.map((one: Record<string, string>) =>
            [one['status'], cluster, one['name'], one['node'] ?? one['subject']].join(' ').trim(),
          ),
        ),
  };
}

export async function watchedFleet(
  sizes: Readonly<Record<string, number>>,
  options: Parameters<typeof simulatedFleet>[1] = {},
) {
  const fleet = await simulatedFleet(sizes, options);
  const receiver = await openReceiver();
  const stops: (() => Promise<number>)[] = [];
  onTestFinished(async () => {
    for (const stop of stops) await stop();
    fleet.close();
  });
  const watch = async (flags = '', options: CommandOptions = {}) => {
    const lines: string[] = [];
    const words = `watch clusters --listen 127.0.0.1:0 --log-level debug --webhook ${receiver.url} ${flags}`.trim();
    const onLine = (line: string): void => {
      lines.push(line);
      options.onLine?.(line);
    };
    const command = fleet.start(words, { ...options, onLine });
    stops.push(() => command.stop());
    const logged = (event: string, cluster?: string) =>
      lines
        .map((line) => JSON.parse(line))
        .filter((one) => one.event === event && (cluster ?? one.cluster) === one.cluster);

    // The clock stands still meanwhile. An import would look like idle time to it.
    const hasStarted = (): boolean =>
      lines.some((line) => line.includes('"listening"')) || command.exit() !== undefined;
    await poll('the watch to listen', hasStarted, { intervalMs: 5 });
    await fleet.clock.until(hasStarted);
    if (command.exit() !== undefined) throw new Error(lines.join('\n'));

    const get = (path: string): Promise<Response> => fetch(`http://${logged('listening')[0].listen}${path}`);
    return {
      lines,
      logged,
      get,
      /** An answer of the web view. The machines answer only while their clock moves. */
      async view(page: string) {
        const headers = { authorization: 'Bearer of-a-simulated-fleet' };
        const ended = { isDone: false };
        const answer = fetch(`http://${logged('listening')[0].listen}/api/${page}`, { headers })
          .then((response) => response.text())
          .finally(() => (ended.isDone = true));

        while (!ended.isDone) await fleet.clock.pass(5);
        return JSON.parse(await answer);
      },
      stop: () => command.stop(),
      metrics: async (): Promise<string> => (await get('/metrics')).text(),
      /** Until so many more looks at the cluster have ended. */
      looks(cluster: string, count = 1): Promise<void> {
        const ended = (): number => lines.filter((line) => line.includes(`"looked","cluster":"${cluster}"`)).length;
        const wanted = ended() + count;
        return fleet.clock.until(() => ended() >= wanted);
      },
    };
  };
  const told = (what: string): Promise<void> => fleet.clock.until(() => receiver.told().includes(what));

  return { ...fleet, receiver, watch, told };
}
