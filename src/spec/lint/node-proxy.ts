/** Checks that nodes with a proxy reach each other directly. Talos sends its gRPC calls to `https_proxy` too, unless `no_proxy` has the address. */
import { isExempt, proxyVariable } from '../../base/proxy.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { effectiveEgress } from '../../talos/effective/egress.ts';
import { ipOf } from '../../talos/effective/links.ts';
import type { Finding } from '../finding.ts';
import { parseIp } from '../ip.ts';
import { wantedIp, type Cluster } from '../model.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const nodeProxyRule: ConfigRule = { name: 'nodes with a proxy reach each other directly', check };

const VARIABLE_PATHS = ['NO_PROXY', 'no_proxy', 'HTTPS_PROXY', 'https_proxy'].flatMap((name) => [
  ['machine', 'env', name],
  ['variables', name],
]);

function check(cluster: ConfiguredCluster): readonly Finding[] {
  const proxiedByList = new Map<string, readonly string[]>();

  return cluster.nodes.flatMap((node) => {
    if (!node.patches.some(({ text }) => /https_proxy/i.test(text))) return [];

    const documents = documentsOf(cluster.configOf(node)?.documents?.() ?? []);
    const { proxyVariables } = effectiveEgress(documents, '');

    // `check` does not know a list that comes from a variable.
    const hasVariable = cluster
      .patchesOf(node)
      .documents.some(({ value }) => /no_proxy":"[^"]*\$\{/i.test(JSON.stringify(value)));
    if (hasVariable || proxyVariable(proxyVariables, 'HTTPS_PROXY') === '') return [];

    const list = proxyVariable(proxyVariables, 'NO_PROXY');
    const proxied =
      proxiedByList.get(list) ?? addressesOf(cluster).filter((ip) => !isExempt(proxyVariables, urlOf(ip)));
    proxiedByList.set(list, proxied);
    if (proxied.length === 0) return [];

    const { subnet = "the nodes' subnet" } = cluster.network;
    const { pods = [], services = [] } = cluster.configOf(node)?.kubernetes ?? {};
    const problem = {
      ...byRule('nodes-not-in-no-proxy'),
      node: node.name,
      message: `\`${node.name}\` has a proxy, and \`no_proxy\` does not cover ${proxied[0]}. Calls between the nodes go to the proxy, and a worker cannot join if it refuses them`,
      hint: `Add ${subnet} to \`no_proxy\`, and the pod and Service ranges too: ${[...pods, ...services].join(',')}.`,
    };

    return findingIn(cluster, problem, { node, config: VARIABLE_PATHS, spec: [['nodes', node.name]] });
  });
}

/** The subnet stands for a node that gets its address by DHCP. */
function addressesOf({ nodes, network: { subnet, vip } }: Cluster): readonly string[] {
  return [...nodes.map((node) => wantedIp(node) ?? (subnet && ipOf(subnet))), vip].flatMap((ip) =>
    ip !== undefined && parseIp(ip) !== undefined ? ip : [],
  );
}

function urlOf(ip: string): URL {
  return new URL(`https://${ip.includes(':') ? `[${ip}]` : ip}:50001`);
}
