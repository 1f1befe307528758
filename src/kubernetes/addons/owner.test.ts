import { expect, test } from 'vitest';
import type { LiveObject } from '../port.ts';
import { ownerOf, ownerText } from './owner.ts';

const FLUX = 'toolkit.fluxcd.io';
const HELM = { 'meta.helm.sh/release-name': 'cilium', 'meta.helm.sh/release-namespace': 'kube-system' };

function object(
  managers: readonly string[],
  annotations: Readonly<Record<string, string>> = {},
  labels: Readonly<Record<string, string>> = {},
): LiveObject {
  const managedFields = managers.map((manager) => ({ manager, operation: 'Apply' }));
  const metadata = { name: 'cilium', uid: '1', resourceVersion: '1', annotations, labels, managedFields };
  return { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata };
}

test.each([
  ['Ichor', object(['ichor', 'kube-controller-manager'], { 'ichor.dev/addon': 'cni' }), 'Ichor (cni)'],
  ["Ichor with Helm's adoption marks", object(['ichor'], { 'ichor.dev/addon': 'cni', ...HELM }), 'Ichor (cni)'],
  [
    'Helm after Ichor',
    object(['ichor', 'helm'], { 'ichor.dev/addon': 'cni', ...HELM }),
    'Helm (release kube-system/cilium)',
  ],
  ['a rendered chart that somebody applied', object(['kubectl'], HELM), 'somebody else (kubectl)'],
  [
    'a HelmRelease after Ichor',
    object(
      ['ichor', 'helm-controller'],
      { 'ichor.dev/addon': 'cni', ...HELM },
      { [`helm.${FLUX}/name`]: 'cilium', [`helm.${FLUX}/namespace`]: 'kube-system' },
    ),
    'Flux (HelmRelease kube-system/cilium)',
  ],
  [
    'a Kustomization',
    object(
      ['kustomize-controller'],
      {},
      { [`kustomize.${FLUX}/name`]: 'apps', [`kustomize.${FLUX}/namespace`]: 'flux-system' },
    ),
    'Flux (Kustomization flux-system/apps)',
  ],
  [
    'an Application',
    object(['argocd-controller'], { 'argocd.argoproj.io/tracking-id': 'cilium:apps/DaemonSet:kube-system/cilium' }),
    'Argo CD (Application cilium)',
  ],
  ['Talos', object(['talos']), 'Talos'],
  ['a person', object(['kubectl-create', 'kube-controller-manager']), 'somebody else (kubectl-create)'],
])('the owner is determined from the ownership mark and the field manager: %s', (_, live, text) => {
  expect(ownerText(ownerOf(live))).toBe(text);
});
