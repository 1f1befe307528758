import { stringify } from 'yaml';
import { dashboard } from '../../server/monitoring/dashboard.ts';
import { alertRules } from '../../server/monitoring/rules.ts';
import type { IchorContext } from '../context.ts';
import { print } from '../output.ts';
import type { ExportAlertsFlags } from './export-monitoring.ts';

export function runExportAlerts(this: IchorContext, flags: ExportAlertsFlags): void {
  const head = { apiVersion: 'monitoring.coreos.com/v1', kind: 'PrometheusRule', metadata: { name: 'ichor' } };
  const document = flags.for === 'operator' ? { ...head, spec: alertRules() } : alertRules();
  print(this, stringify(document, { lineWidth: 0, aliasDuplicateObjects: false }));
}

export function runExportDashboard(this: IchorContext): void {
  print(this, JSON.stringify(dashboard(), undefined, 2));
}
