/** The code of `ichor watch`. */
import type { Host } from '../../app/environment/host.ts';
import { scheduledBackups } from '../../app/watch/scheduled-backups.ts';
import { createReplica } from '../../app/watch/replica.ts';
import type { Actor } from '../../app/watch/extension-points.ts';
import { hostAndPort } from '../../base/listen.ts';
import { wallClock, type Clock } from '../../base/system.ts';
import { raiseAlerts } from '../../server/alerts/alerts.ts';
import { openHeartbeat, sendHeartbeats } from '../../server/alerts/heartbeat.ts';
import { sendTestAlert } from '../../server/alerts/test-alert.ts';
import { openWebhooks } from '../../server/alerts/webhook.ts';
import { createApp, listen } from '../../server/http.ts';
import { createLog, logWatch, type Log } from '../../server/log.ts';
import { createMetrics, mountMetrics } from '../../server/monitoring/metrics.ts';
import type { IchorContext } from '../context.ts';
import { listenAddress } from '../listen.ts';
import { addViewToService } from '../serve-view.ts';
import { VERSION } from '../version.ts';
import { viewAccess } from '../view-access.ts';
import { openWatchedAccess, refuseFlagsOfFiles } from '../cluster/watched-cluster.ts';
import { openWatch } from './watch-apply.run.ts';
import type { WatchFlags } from './watch.ts';
import { printJsonLines } from '../output.ts';

export async function runWatch(this: IchorContext, flags: WatchFlags, ...paths: string[]): Promise<void> {
  refuseFlagsOfFiles(Object.entries(flags).flatMap(([name, value]) => (value ? name : [])));
  const webhooks = openWebhooks(this, flags.webhook ?? []);
  const heartbeat = flags.heartbeat === undefined ? undefined : openHeartbeat(this, flags.heartbeat);
  if (flags.testAlert) return sendTestAlert(webhooks, logOf(this, flags, wallClock), wallClock.now());

  const address = listenAddress(flags.listen);
  const access = viewAccess(this, flags, address);
  const { environment, running } = await openWatchedAccess(this, flags, paths);
  const log = logOf(this, flags, environment.clock);
  const actors: Actor[] = running === undefined ? [scheduledBackups()] : [];
  const replica = createReplica(environment.store, (why) =>
    why === undefined
      ? log.info({ event: 'store-back' }, 'The store is reachable again.')
      : log.error({ event: 'store-away' }, why),
  );
  const watch = await openWatch(loggingHost(this, log), flags, paths, {
    environment,
    source: running,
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
  const alerts = raiseAlerts(watch, {
    clock: environment.clock,
    wallTime: wallClock.now,
    records: environment.store.records,
    redactor: this.redactor,
    webhooks,
    afterMs: flags.alertAfter * 1000,
    log,
    onAttempt: metrics.onAttempt,
  });
  const endHeartbeat =
    heartbeat && sendHeartbeats(watch, { heartbeat, store: environment.store, log, isDelivering: alerts.isDelivering });

  try {
    const at = hostAndPort(address.host, server.port);
    log.info({ event: 'listening', listen: at }, `Listening at ${at}.`);
    announceView(server.port);
    await replica.run(watch);
  } finally {
    await Promise.all([server.close(), alerts.end(), endHeartbeat?.()]);
  }

  log.info({ event: 'stopped' }, 'Stopped.');
}

function logOf(context: IchorContext, { logLevel }: WatchFlags, clock: Clock): Log {
  return createLog((line) => printJsonLines(context, [JSON.parse(line)]), logLevel, clock);
}

function loggingHost(context: IchorContext, log: Log): Host {
  return {
    ...context,
    say: (text) => log.info({ event: 'note' }, text),
    onWarning: (text) => log.warn({ event: 'note' }, text),
  };
}
