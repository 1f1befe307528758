import { conditional } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { namesOf, onCluster } from '../../search.ts';
import { isReplaced, type ProxyEvidence } from './manifest-object-missing.ts';
import { nameOfSpelling, overlapsSetting } from '../../../talos/settings/setting.ts';
import type { RuleEvidence } from '../../needs.ts';

const SWITCHES = ['cluster.proxy.disabled', 'KubeProxyConfig.enabled'];

export const noServiceProxy = defineRule({
  id: 'no-service-proxy',
  component: 'manifests',
  reads: ['observation', 'node-state', 'system-workloads'],
  needs: ['networkAgents', 'workloads', 'ciliumReplacesKubeProxy'],
  fails: 'status',
  normalDuring: ['boot', 'run'],
  title: 'The cluster has no Service proxy',
  why: 'Without kube-proxy or a CNI that replaces it, new Services get no traffic. Older ones work until their pods move or a node reboots.',
  settings: SWITCHES,
  remedy: [
    'Turn kube-proxy on, or install a CNI that replaces it, and run ',
    { ...conditional('ichor apply'), confirm: ['sync:manifests'] },
    '.',
  ],
  find: onCluster(
    (evidence) =>
      isSwitchedOff(evidence) &&
      hasNoProxy(evidence) && {
        involves: namesOf(evidence.nodes),
        evidence: ['kube-proxy is off in the running config, its DaemonSet does not exist, and no CNI replaces it'],
      },
  ),
});

/** True if a control plane has kube-proxy off against the file. A file that turns it off may rely on a proxy that Ichor does not know. */
function isSwitchedOff({ nodes }: RuleEvidence): boolean {
  return nodes.some(
    ({ isControlPlane, config, facts }) =>
      isControlPlane &&
      config?.hasKubeProxy === false &&
      facts.config?.differences.some((one) => SWITCHES.some((name) => overlapsSetting(one, nameOfSpelling(name)))),
  );
}

function hasNoProxy(evidence: ProxyEvidence): boolean {
  const { conditions, workloads } = evidence;
  return (
    conditions.some(({ name, state }) => name === 'kube-proxy' && state === 'skipped') &&
    workloads.every(({ name }) => !name.includes('kube-proxy')) &&
    !isReplaced('10-kube-proxy', evidence)
  );
}
