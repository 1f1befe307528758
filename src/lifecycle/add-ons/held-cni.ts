/** Delays a change to a CNI that replaces kube-proxy until kube-proxy runs. Otherwise nothing would route Service traffic. */
import { valueOf } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Draft } from '../core/step/draft.ts';
import { KUBE_PROXY_DISABLED, KUBE_PROXY_ENABLED } from '../../talos/settings/rows/manifests.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';

/** Why the CNI is not changed in this round; undefined when it may be. */
export function cniDelayFinding({ input: { cluster, observation } }: Draft): Finding | undefined {
  const differences = observation.nodes.flatMap(({ facts }) => valueOf(facts.config)?.differences ?? []);
  if (!cluster.network.kubeProxy || !differences.some(switchesProxyOn)) return undefined;

  return {
    ...byRule('cni-waits-for-kube-proxy'),
    message: 'the CNI is not changed until kube-proxy runs, because the CNI still routes Service traffic',
    ...consentHint`${confirmFlag(['sync:manifests'], 'ichor apply')} starts kube-proxy, and then changes the CNI.`,
  };
}

function switchesProxyOn(difference: ConfigDifference): boolean {
  const { from } = difference;

  return KUBE_PROXY_DISABLED.is(difference) ? from === 'true' : KUBE_PROXY_ENABLED.is(difference) && from === 'false';
}
