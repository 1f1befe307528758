import { conditional } from '../../remedy.ts';
import type { Evidence } from '../../evidence.ts';
import type { Rule } from '../../rule.ts';
import { namesOf, onCluster } from '../../search.ts';
import { isReplaced } from './manifest-object-missing.ts';
import { nameOfSpelling, overlapsSetting } from '../../../talos/settings/setting.ts';

const SWITCHES = ['cluster.proxy.disabled', 'KubeProxyConfig.enabled'];

export const noServiceProxy: Rule = {
  id: 'no-service-proxy',
  component: 'manifests',
  reads: ['observation', 'node-state', 'system-workloads'],
  fails: 'status',
  normalDuring: ['boot', 'run'],
  title: 'Nothing routes the traffic of Services',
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
};

/** True if a control plane has kube-proxy off against the file. A file that turns it off may rely on a proxy that Ichor does not know. */
function isSwitchedOff({ nodes }: Evidence): boolean {
  return nodes.some(
    ({ isControlPlane, config, facts }) =>
      isControlPlane &&
      config?.hasKubeProxy === false &&
      facts.config?.differences.some((one) => SWITCHES.some((name) => overlapsSetting(one, nameOfSpelling(name)))),
  );
}

/** False if the workloads or the CNI could not be read. */
function hasNoProxy(evidence: Evidence): boolean {
  const { conditions, kubernetes, networkAgents } = evidence;
  return (
    conditions.some(({ name, state }) => name === 'kube-proxy' && state === 'skipped') &&
    kubernetes?.workloads.every(({ name }) => !name.includes('kube-proxy')) === true &&
    networkAgents !== undefined &&
    !isReplaced('10-kube-proxy', evidence)
  );
}
