/**
 * Downloads the config in `talos.config` as Talos does, with its retries and, if configured, an OAuth token (siderolabs/talos
 * platform/metal/metal.go, pkg/download/download.go).
 */
import { sleep, type Clock } from '../../base/system.ts';
import { argumentOf } from '../machine/acquire.ts';
import type { TalosHttpRequest, Reply } from './ask.ts';
import { populateUrl, type UrlVariables } from './config-url.ts';
import { authorizeDevice } from './device-flow.ts';

export interface ConfigFetchContext {
  readonly commandLine: readonly string[];
  readonly variables: UrlVariables;
  readonly trusted: readonly string[];
  readonly clock: Clock;
  readonly signal: AbortSignal;
  ask(request: TalosHttpRequest): Promise<Reply>;
  /** Prints a line on the machine's console. */
  print(line: string): void;
}

const TIMEOUT_MS = 3 * 3_600_000;

/** Returns the response body, which is empty if the server has no config. Rejects on errors that make Talos start over. */
export async function fetchConfig(context: ConfigFetchContext): Promise<string> {
  const { commandLine, variables } = context;
  const address = argumentOf(commandLine, 'talos.config') ?? '';
  const clientId = argumentOf(commandLine, 'talos.config.oauth.client_id');
  const token = clientId === undefined ? undefined : await authorizeDevice(context, address, clientId);
  const url = populateUrl(address, variables);
  context.print(`fetching machine config from: "${url}"`);

  return download(context, url, token);
}

/** Anything but 200 and 204 is tried again after gaps of 1, 3, 7, 15 … seconds, for three hours. */
async function download(context: ConfigFetchContext, url: string, token: string | undefined): Promise<string> {
  const { clock, signal, trusted, ask, print } = context;
  const end = clock.now() + TIMEOUT_MS;

  for (let tries = 1; ; tries += 1) {
    const why = await ask({
      url,
      trusted,
      signal,
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
    }).then(
      (reply) => (reply.status === 200 || reply.status === 204 ? reply : `status code ${reply.status}`),
      (reason: unknown) => String(reason),
    );
    if (typeof why === 'object') return why.body;

    signal.throwIfAborted();
    if (clock.now() > end) throw new Error(`failed to download config: ${why}`);

    print(`retrying error: failed to download config from "${url}": ${why}`);
    await sleep(clock, (2 ** tries - 1) * 1000, signal);
  }
}
