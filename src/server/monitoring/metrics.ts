/** Serves `/metrics`. Each scrape is built from the current state, so removed nodes and clusters leave no stale series. */
import type { Hono } from 'hono';
import { Counter, Gauge, Registry } from 'prom-client';
import type { Watch } from '../../app/watch/watch.ts';
import { CLUSTER_METRICS, type Sample } from './cluster-metrics.ts';
import type { Host } from '../../app/environment/host.ts';

export interface Metrics {
  readonly registry: Registry;
  onAttempt(webhook: string, isDelivered: boolean): void;
}

interface Service extends Pick<Host, 'redactor'> {
  readonly version: string;
  /** The webhook names. */
  readonly webhooks: readonly string[];
  readonly isStoreDown?: () => boolean;
}

export function createMetrics(
  watch: Pick<Watch, 'states' | 'sourceError'>,
  { version, webhooks, isStoreDown, redactor }: Service,
): Metrics {
  const registry = new Registry();
  const add = (name: string, help: string, labelNames: readonly string[], samples: () => readonly Sample[]): void => {
    const collect = (): void => {
      metric.reset();
      const unique = new Map(redactor.redactForStorage(samples()).map((sample) => [JSON.stringify(sample[1]), sample]));
      for (const [value, labels = {}] of unique.values()) {
        const given = Object.entries(labels).flatMap(([label, text]) => (text === undefined ? [] : [[label, text]]));
        if (value !== undefined) metric.inc(Object.fromEntries(given), Number(value));
      }
    };
    const options = { name, help, labelNames, registers: [registry], collect };
    const metric: Pick<Counter, 'reset' | 'inc'> = name.endsWith('_total') ? new Counter(options) : new Gauge(options);
  };
  add('ichor_build_info', 'Always 1.', ['version'], () => [[1, { version }]]);
  add('ichor_process_cpu_seconds_total', 'Processor time of the service.', [], () => {
    const { user, system } = process.cpuUsage();
    return [[(user + system) / 1e6]];
  });
  add('ichor_process_resident_memory_bytes', 'Memory of the service.', [], () => [[process.memoryUsage.rss()]]);
  add('ichor_source_readable', '0 while the directories or the repository of the files cannot be read.', [], () => [
    [watch.sourceError === undefined],
  ]);
  add('ichor_store_reachable', '0 while a shared store cannot be used.', [], () => [[isStoreDown?.() !== true]]);
  add(
    'ichor_cluster_watched',
    '1 if this replica watches the cluster. If 0, the replica exports no other series for it.',
    ['cluster'],
    () => watch.states().map(({ name, isMine }) => [isMine, { cluster: name }]),
  );

  for (const [name, { help, labels = [], samples }] of Object.entries(CLUSTER_METRICS))
    add(name, help, ['cluster', ...labels], () =>
      watch
        .states()
        .filter(({ isMine }) => isMine)
        .flatMap((state) => samples(state).map(([value, more]): Sample => [value, { cluster: state.name, ...more }])),
    );

  const attempts = new Counter({
    name: 'ichor_webhook_requests_total',
    help: 'Requests to webhooks; the result is `delivered` or `failed`.',
    labelNames: ['webhook', 'result'],
    registers: [registry],
  });
  for (const webhook of webhooks) for (const result of ['delivered', 'failed']) attempts.inc({ webhook, result }, 0);

  return {
    registry,
    onAttempt: (webhook, isDelivered) => attempts.inc({ webhook, result: isDelivered ? 'delivered' : 'failed' }),
  };
}

export function mountMetrics(app: Hono, { registry }: Metrics): void {
  app.get('/metrics', async (request) =>
    request.body(await registry.metrics(), 200, { 'content-type': registry.contentType }),
  );
}
