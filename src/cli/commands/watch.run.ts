/** The code of `ichor watch`. */
import type { Host } from '../../app/environment/host.ts';
import { scheduledBackups } from '../../app/watch/scheduled-backups.ts';
import { createReplica } from '../../app/watch/replica.ts';
import type { Actor } from '../../app/watch/extension-points.ts';
import { hostAndPort } from '../../base/listen.ts';
import { wallClock } from '../../base/system.ts';
import { raiseAlerts } from '../../server/alerts/alerts.ts';
import { openWebhooks } from '../../server/alerts/webhook.ts';
import { createApp, listen } from '../../server/http.ts';
import { createLog, logWatch } from '../../server/log.ts';
import { createMetrics, mountMetrics } from '../../server/monitoring/metrics.ts';
import type { IchorContext } from '../context.ts';
import { listenAddress } from '../listen.ts';
import { addViewToService } from '../serve-view.ts';
import { VERSION } from '../version.ts';
import { viewAccess } from '../view-access.ts';
import { openEnvironment } from '../world.ts';
import { openWatch } from './watch-apply.run.ts';
import type { WatchFlags } from './watch.ts';
import { printJsonLines } from '../output.ts';

export async function runWatch(this: IchorContext, flags: WatchFlags, ...paths: string[]): Promise<void> {
  const address = listenAddress(flags.listen);
  const access = viewAccess(this, flags, address);
  const environment = openEnvironment(this, flags);
  const write = (line: string): void => printJsonLines(this, [JSON.parse(line)]);
  const log = createLog(write, flags.logLevel, environment.clock);
  const host: Host = {
    ...this,
    say: (text) => log.info({ event: 'note' }, text),
    onWarning: (text) => log.warn({ event: 'note' }, text),
  };
  const webhooks = openWebhooks(host, flags.webhook ?? []);
  const actors: Actor[] = [scheduledBackups()];
  const replica = createReplica(environment.store, (why) =>
    why === undefined
      ? log.info({ event: 'store-back' }, 'The store is reachable again.')
      : log.error({ event: 'store-away' }, why),
  );
  const watch = await openWatch(host, flags, paths, {
    environment,
    intervalMs: flags.interval * 1000,
    deadlineMs: flags.timeout * 1000,
    ownership: replica.ownership,
    actors,
  });
  logWatch(watch, log);
  const app = createApp(watch, this);
  const metrics = createMetrics(watch, {
    version: VERSION,
    redactor: this.redactor,
    webhooks: webhooks.map(({ name }) => name),
    isStoreDown: replica.isStoreDown,
  });
  mountMetrics(app, metrics);
  const announceView = addViewToService(this, { app, access, watch, environment, log });
  const server = await listen(app, address, access.tls);
  const endAlerts = raiseAlerts(watch, {
    clock: environment.clock,
    wallTime: wallClock.now,
    records: environment.store.records,
    redactor: this.redactor,
    webhooks,
    afterMs: flags.alertAfter * 1000,
    log,
    onAttempt: metrics.onAttempt,
  });

  try {
    const at = hostAndPort(address.host, server.port);
    log.info({ event: 'listening', listen: at }, `Listening at ${at}.`);
    announceView(server.port);
    await replica.run(watch);
  } finally {
    await Promise.all([server.close(), endAlerts()]);
  }

  log.info({ event: 'stopped' }, 'Stopped.');
}
