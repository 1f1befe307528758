/** Serves the web view: by itself for `ichor ui` and a rehearsal, or beside the metrics of `ichor watch`. */
import type { Hono } from 'hono';
import type { Environment } from '../app/environment/environment.ts';
import { Watch, type WatchOptions } from '../app/watch/watch.ts';
import type { ListenAddress } from '../base/listen.ts';
import { wallClock } from '../base/system.ts';
import { createApp, listen } from '../server/http.ts';
import type { Log } from '../server/log.ts';
import type { RehearsalState } from '../server/ui/answers.ts';
import { mountView } from '../server/ui/view.ts';
import type { IchorContext } from './context.ts';
import { VERSION } from './version.ts';
import { viewAccess, type ViewAccess } from './view-access.ts';
import type { ViewFlags } from './view-flags.ts';

export interface ViewOptions extends WatchOptions {
  /** Called for each successful, authenticated API request. */
  readonly onVisit?: () => void;
  readonly rehearsal?: RehearsalState;
}

export interface ServedView {
  readonly link: string;
  readonly watch: Watch;
  /** Resolves when the context's signal has aborted and the server is closed. */
  readonly ended: Promise<void>;
}

export async function serveView(
  context: IchorContext,
  flags: ViewFlags,
  address: ListenAddress,
  options: ViewOptions,
): Promise<ServedView> {
  const access = viewAccess(context, flags, address);
  if (access.refusal !== undefined) throw access.refusal;

  const watch = await Watch.open(context, options);
  const app = createApp(watch, context);
  app.use('/api/*', async (request, next) => {
    await next();
    if (request.res.ok) options.onVisit?.();
  });
  mount(context, { app, access, watch, environment: options.environment }, options.rehearsal);
  const server = await listen(app, address, access.tls);

  return { link: access.link(server.port), watch, ended: watch.run().finally(server.close) };
}

function mount(
  { redactor }: IchorContext,
  { app, access, watch, environment }: Omit<ServiceDeps, 'log'>,
  rehearsal?: RehearsalState,
): void {
  mountView(app, access, { watch, environment, redactor, rehearsal, wall: wallClock, version: VERSION });
}

export interface ServiceDeps {
  readonly app: Hono;
  readonly access: ViewAccess;
  readonly watch: Watch;
  readonly environment: Environment;
  readonly log: Log;
}

/** Mounts the web view if it may be served. Returns a function that announces the view once the port is known. */
export function addViewToService(
  context: IchorContext,
  { app, access, watch, environment, log }: ServiceDeps,
): (port: number) => void {
  const off = access.refusal ?? tokenLoggingRefusal(context, access);
  if (off !== undefined) {
    app.get('/', (request) => request.text(`${off.message}\n${off.hint}\n`, 403));
    return () => log.info({ event: 'view-off', hint: off.hint }, off.message);
  }

  mount(context, { app, access, watch, environment });
  return (port) => {
    const link = access.link(port);
    const url = link.replace(/#.*/, '');
    log.info({ event: 'view-on', url }, `The web view is at ${url}.`);
    // Keep the token out of the log, which is usually collected.
    if (access.isTokenNew) context.process.stderr.write(`Web view: ${link}\n`);
  };
}

/** Returns a refusal if a newly generated token would end up in logs: systemd and Kubernetes capture stderr too. */
function tokenLoggingRefusal(
  { env, process }: IchorContext,
  { isTokenNew }: ViewAccess,
): { readonly message: string; readonly hint: string } | undefined {
  const isKept =
    process.stderr.isTTY !== true && (env['JOURNAL_STREAM'] ?? env['KUBERNETES_SERVICE_HOST']) !== undefined;
  return isTokenNew && isKept
    ? { message: 'the web view is not served: a printed token would stay in the logs', hint: 'Set ICHOR_UI_TOKEN.' }
    : undefined;
}
