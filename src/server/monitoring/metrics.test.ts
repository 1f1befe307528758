import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { PROBLEMS } from '../../app/watch/problems.ts';
import { createMetrics } from './metrics.ts';
import { createRedactor } from '../../secrets/redact.ts';

test('the reference has every metric with its labels and help, and every problem', async () => {
  const page = readFileSync(new URL('../../../docs/reference/behaviour/watch.md', import.meta.url), 'utf8');
  const { registry } = createMetrics(
    { states: () => [], sourceError: undefined },
    { version: '0', webhooks: [], redactor: createRedactor() },
  );
  const rows = registry.getMetricsAsArray().map((metric) => {
    const labels: readonly string[] = Reflect.get(metric, 'labelNames');
    return `| \`${metric.name}\` | ${labels.join(', ')} | ${metric.help} |`;
  });
  expect(page.split('\n').filter((line) => line.startsWith('| `ichor_'))).toEqual(rows);
  for (const name of Object.keys(PROBLEMS)) expect(page).toContain(`\`${name}\``);
});
