import type { With } from '../../needs.ts';
import { hasActiveWorkload } from '../../object-facts.ts';
import { onCluster } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { cure } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const manifestObjectMissing = defineRule({
  id: 'manifest-object-missing',
  component: 'manifests',
  reads: ['observation', 'system-workloads'],
  needs: ['missingObjects', 'networkAgents', 'workloads', 'ciliumReplacesKubeProxy'],
  normalDuring: ['boot', 'run'],
  isOfObject: true,
  title: 'An object from the Talos manifests is missing',
  why: 'Talos creates kube-proxy, CoreDNS, flannel and their permissions once. From 1.13 on, it does not recreate deleted objects.',
  objects: { kinds: [] },
  remedy: [
    'Run ',
    cure('ichor apply'),
    `, which restores it. If it was deleted on purpose, disable it in ${THE_FILE}.`,
  ],
  fails: 'status',
  find: onCluster((evidence) => {
    const missing = evidence.missingObjects.filter(({ manifest }) => !isReplaced(manifest, evidence));
    const notRestored = evidence.findings.find(
      ({ rule, subject }) => rule === 'manifest-deleted' && missing.some(({ object }) => object === subject),
    );

    return {
      evidence: missing.map(({ object }) => `${object} does not exist`),
      remedy: notRestored?.hint,
    };
  }),
});

export type ProxyEvidence = With<'networkAgents' | 'workloads' | 'ciliumReplacesKubeProxy'>;

/**
 * True if another CNI replaces this Talos manifest. Any CNI except flannel may replace kube-proxy, but only Cilium's config is read to confirm
 * that.
 */
export function isReplaced(manifest: string, evidence: ProxyEvidence): boolean {
  const { ciliumReplacesKubeProxy, networkAgents } = evidence;
  if (manifest === '05-flannel')
    return networkAgents.some(({ object }) => object !== 'DaemonSet kube-system/kube-flannel');
  if (manifest !== '10-kube-proxy') return false;

  return hasActiveWorkload(evidence, 'cilium')
    ? ciliumReplacesKubeProxy
    : networkAgents.some(({ product, isIchors }) => product !== 'flannel' && !isIchors);
}
