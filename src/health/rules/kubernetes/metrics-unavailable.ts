import { thenApply, type Remedy } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { THE_FILE } from '../../file-terms.ts';

export const INSTALL_METRICS_SERVER: Remedy = [
  `Remove a metrics-server that you installed yourself, write \`features: { metrics-server: { install: true } }\` in ${THE_FILE}`,
  thenApply(),
  '. That also gives the kubelets certificates that metrics-server trusts.',
];

export const metricsUnavailable: Rule = {
  id: 'metrics-unavailable',
  component: 'aggregation',
  title: 'metrics-server is missing, or does not trust the kubelets',
  why: "Talos includes no metrics-server. With its default settings, metrics-server rejects the kubelets' self-signed certificates, and never becomes ready.",
  settings: [],
  remedy: INSTALL_METRICS_SERVER,
  texts: {
    other: [
      ':10250/ … x509: cannot validate certificate for … any IP SANs',
      'Failed to scrape node … x509',
      'Metrics API not available',
    ],
  },
};
