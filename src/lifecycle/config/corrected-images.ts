/** Finds the images without which the Kubernetes API does not return. An upgrade of Kubernetes, which would send them, needs that API. */
import { imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { minorOf } from '../../catalog/version.ts';
import { lacksOnlyKubernetes } from '../../observe/facts/holds.ts';
import { laggingComponents } from '../../observe/facts/not-in-effect.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { isImageOf } from '../../observe/machine-config/kubernetes-images.ts';
import { restart } from '../../talos/settings/effect.ts';
import type { Draft } from '../core/step/draft.ts';

const NEEDED_FOR_API = ['kubelet', 'kube-apiserver'] as const;

/** The images of a control plane's failing kubelet or API server, as changes that restart it. Another minor is an upgrade, and keeps its guards. */
export function correctedImages({ input }: Draft, observed: NodeObservation): readonly ConfigDifference[] {
  const { cluster, observation } = input;
  const isControlPlane = cluster.nodes.some(({ name, role }) => name === observed.node && role === 'controlplane');
  if (!isControlPlane || !lacksOnlyKubernetes(cluster, observation)) return [];

  const differences = valueOf(observed.facts.config)?.differences ?? [];

  return NEEDED_FOR_API.filter((component) => isFailing(component, observed)).flatMap((component) =>
    differences
      .filter((difference) => isImageOf(component, difference) && keepsMinor(difference))
      .map((difference) => ({ ...difference, effect: restart(component) })),
  );
}

function isFailing(component: (typeof NEEDED_FOR_API)[number], observed: NodeObservation): boolean {
  if (component === 'kubelet')
    return valueOf(observed.facts.services)?.some(({ id, state }) => id === 'kubelet' && state !== 'Running') === true;

  return laggingComponents(observed).some(({ part }) => part === component);
}

function keepsMinor({ from = '', to = '' }: ConfigDifference): boolean {
  const before = imageVersion(from);
  const after = imageVersion(to);

  return before !== undefined && after !== undefined && minorOf(before) === minorOf(after);
}
