/** Whether one running machine can open a TCP connection to another. */
import { acceptsConnections } from './firewall.ts';
import { hasKubeSpan } from './overlays.ts';
import type { Run } from './state.ts';

/** One admitted address of the caller is enough. Talos does not filter what arrives through KubeSpan. */
export function acceptsPeer(called: Run, port: number, caller: Run, ips: readonly string[]): boolean {
  const sources = ips.map((ip) => `${ip}/${ip.includes(':') ? 128 : 32}`);
  return (
    acceptsConnections(called.config?.facts.network.firewall, port, sources) ||
    [called, caller].every((run) => hasKubeSpan({ run }))
  );
}
