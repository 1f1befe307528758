import type { Rule } from '../../rule.ts';
import { inLogs } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const manifestFails: Rule = {
  id: 'manifest-fails',
  component: 'workloads',
  follows: ['gateway', 'dns', 'etcd', 'control-plane', 'api'],
  reads: ['logs'],
  title: 'Talos cannot fetch or apply one of its manifests',
  why: 'A URL in `extraManifests` is wrong or unreachable, or an inline manifest is invalid.',
  remedy: ['Correct the manifest in the file, and run ', conditional('ichor apply'), '.'],
  texts: { talos: ['k8s.ExtraManifestController … error downloading', 'k8s.ManifestApplyController … error creating'] },
  find: inLogs('controller-runtime'),
};
