/** Finds where pods ask for names from the configs that the nodes run. The cluster file may have an edit that no node has. */
import { clusterDnsOf, type ClusterDns } from '../spec/cluster-dns.ts';
import { readActiveMachineConfig } from '../talos-api/resources/machine-config.ts';
import { configValues } from '../talos/config-values.ts';
import { effectiveConfig } from '../talos/effective/effective-config.ts';
import type { HealthInput } from './check.ts';

/** Undefined if no control plane shows its config. */
export async function readRunningDns({ nodes, signal }: HealthInput): Promise<ClusterDns | undefined> {
  const readings = nodes.map(async (node) => {
    if (node.kind !== 'open') return [];

    const config = await readActiveMachineConfig(node.session, { signal }).catch(() => signal.throwIfAborted());
    if (!config) return [];

    return [{ role: node.spec.role, config: effectiveConfig(configValues(config.text) ?? []).kubernetes }];
  });
  const running = (await Promise.all(readings)).flat();

  const plane = running.find(({ role }) => role === 'controlplane');
  const configs = running.map(({ config }) => config);

  return plane && clusterDnsOf(plane.config, configs);
}
