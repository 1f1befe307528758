/** `ichor rehearse --ui`: the rehearsal in the web view. */
import { localFiles } from '../../app/watch/watch.ts';
import { sleep, wallClock, type Clock } from '../../base/system.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';
import { serveView } from '../serve-view.ts';
import { simulatedEnvironment } from '../world.ts';

interface Rehearsal {
  readonly cluster: Cluster;
  readonly worldFile: string;
  readonly clock: Clock;
  readonly speed: number;
  readonly bundle: SecretsBundle;
}

/** The poll interval, and how long to wait for the page to be opened. Both are in real time. */
const INTERVAL_MS = 1_500;
const VISIT_TIMEOUT_MS = 2 * 60_000;

/**
 * Runs the rehearsal with the web view, which stays up until the command stops. On a terminal, waits for the page to be opened, since a
 * simulated bring-up takes only seconds.
 */
export async function runWithWebView(
  context: IchorContext,
  { cluster, worldFile, clock, speed, bundle }: Rehearsal,
  run: () => Promise<number>,
): Promise<number> {
  const stop = new AbortController();
  const opened = new AbortController();
  const host = { ...context, signal: AbortSignal.any([context.signal, stop.signal]) };
  let endedAt: number | undefined;
  const { link, ended } = await serveView(
    host,
    { insecureHttp: false },
    { host: '127.0.0.1', port: 0 },
    {
      environment: simulatedEnvironment(worldFile, clock),
      source: localFiles(host, [cluster.file]),
      intervalMs: INTERVAL_MS * speed,
      deadlineMs: VISIT_TIMEOUT_MS * speed,
      bundle,
      rehearsal: { endedAt: () => endedAt },
      onVisit: () => opened.abort(),
    },
  );

  try {
    context.process.stderr.write(`Web view: ${link}\n`);
    if (context.process.stderr.isTTY === true) {
      say(context, 'The bring-up starts when you open this link, or in two minutes.');
      await sleep(wallClock, VISIT_TIMEOUT_MS, AbortSignal.any([context.signal, opened.signal])).catch(() => undefined);
      context.signal.throwIfAborted();
    }

    const exit = await run();
    endedAt = clock.now();
    if (context.signal.aborted) return exit;

    context.process.stderr.write(`\nWeb view: ${link}\nThe simulated machines and the view stay until Ctrl-C.\n`);
    await ended;
    return exit;
  } finally {
    stop.abort();
    await ended;
  }
}
