/** `ichor export alerts` and `ichor export dashboard`: Prometheus rules and a Grafana dashboard for the metrics of `ichor watch`. */
import { buildCommand } from '@stricli/core';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';

export interface ExportAlertsFlags {
  readonly for: 'prometheus' | 'operator';
}

export const alerts = buildCommand<ExportAlertsFlags, [], IchorContext>({
  loader: async () => (await import('./export-monitoring.run.ts')).runExportAlerts,
  parameters: {
    flags: {
      for: {
        kind: 'enum',
        values: ['prometheus', 'operator'],
        brief: 'The format: a rule file, or a PrometheusRule for the Prometheus Operator',
        default: 'prometheus',
      },
    },
  },
  docs: docsOf(
    'Print Prometheus alert rules for `ichor watch`',
    'The rules work for any cluster, and need no cluster file.',
  ),
});

export const dashboard = buildCommand<Record<never, never>, [], IchorContext>({
  loader: async () => (await import('./export-monitoring.run.ts')).runExportDashboard,
  parameters: {},
  docs: docsOf(
    'Print a Grafana dashboard for `ichor watch`',
    'The dashboard works for any cluster, and needs no cluster file.',
  ),
});
