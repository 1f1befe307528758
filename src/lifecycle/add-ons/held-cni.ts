/** A CNI that replaces kube-proxy must go on with that until kube-proxy runs: else nothing serves the cluster's services. */
import { valueOf } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Draft } from '../core/step/draft.ts';

/** Why the CNI is not changed in this round; undefined when it may be. */
export function heldCni({ input: { cluster, observation } }: Draft): Finding | undefined {
  const differences = observation.nodes.flatMap(({ facts }) => valueOf(facts.config)?.differences ?? []);
  if (!cluster.network.kubeProxy || !differences.some(switchesProxyOn)) return undefined;
  return {
    ...byRule('cni-waits-for-kube-proxy'),
    message: 'the CNI is changed when kube-proxy runs: until then it serves the services',
    hint: '`ichor apply --confirm sync:manifests` starts kube-proxy, and then changes the CNI.',
  };
}

function switchesProxyOn({ document, path, from }: ConfigDifference): boolean {
  return document === 'v1alpha1'
    ? path === 'cluster.proxy.disabled' && from === 'true'
    : document === 'KubeProxyConfig' && path === 'enabled' && from === 'false';
}
