import { conditional } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

const MAX_NAMED = 5;

export const networkPoliciesIgnored = defineRule({
  id: 'network-policies-ignored',
  component: 'upkeep',
  severity: 'warning',
  reads: ['objects'],
  needs: ['ignoredPolicies'],
  title: 'NetworkPolicies have no effect',
  why: 'Kubernetes accepts them, but flannel enforces none by default. Every pod can reach every other.',
  settings: [],
  remedy: [
    'On Talos 1.13 or later, add the patch `cluster: { network: { cni: { name: flannel, flannel: { kubeNetworkPoliciesEnabled: true } } } }`, and run ',
    { ...conditional('ichor apply'), confirm: ['sync:manifests'] },
    '. Review the policies first, because they then block all traffic they do not allow.',
  ],
  find: onCluster(({ ignoredPolicies: policies }) => {
    const named = policies.slice(0, MAX_NAMED).map((name) => `flannel ignores NetworkPolicy ${name}`);

    return { evidence: policies.length > MAX_NAMED ? [...named, `and ${policies.length - MAX_NAMED} more`] : named };
  }),
});
