/** Overlay networks: KubeSpan, and those that exist while an extension's service runs. Their addresses are invented. */
import type { Run } from './state.ts';
import { at, flagAt } from './tree.ts';
import type { Turn } from './turn.ts';

const OVERLAYS: readonly { readonly service: string; readonly link: string; readonly address: string }[] = [
  { service: 'ext-tailscale', link: 'tailscale0', address: '100.100.23.' },
  { service: 'ext-netbird', link: 'wt0', address: '100.101.23.' },
  { service: 'ext-zerotier', link: 'ztsim00001', address: '172.28.23.' },
  { service: 'ext-nebula', link: 'nebula1', address: '192.168.123.' },
];

/** Talos marks KubeSpan's /64 by its last byte, 02. */
const KUBESPAN_PREFIX = 'fd51:6d00:1:102::';

export function overlaysOf(run: Run): typeof OVERLAYS {
  return OVERLAYS.filter(({ service }) => run.services[service]?.state === 'Running');
}

export function overlayIps({ machines }: Turn['world'], name: string): readonly string[] {
  const run = machines[name]?.run;
  if (run === undefined) return [];

  const prefixes = [
    ...overlaysOf(run).map(({ address }) => address),
    ...(hasKubeSpan({ run }) ? [KUBESPAN_PREFIX] : []),
  ];

  return prefixes.map((prefix) => `${prefix}${Object.keys(machines).indexOf(name) + 1}`);
}

export function hasKubeSpan(view: { readonly run: Run }): boolean {
  return flagAt(kubeSpanSettings(view), 'enabled') === true;
}

export function kubeSpanSettings({ run }: { readonly run: Run }): unknown {
  const find = (kind?: string): unknown =>
    run.config?.facts.documents.find((document) => at(document, 'kind') === kind);
  return find('KubeSpanConfig') ?? at(find(), 'machine', 'network', 'kubespan');
}
