import type { Component, Rule } from '../../rule.ts';
import { lastQuotedLines, logSinceChange, onNodes, possibleCausesOfDial } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { INLINE_MANIFESTS, EXTRA_MANIFESTS } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

/** These failures are etcd's, whatever the manifests hold. */
const ETCD_FAILURE = /error creating etcd (client|session)|database space exceeded/;

export const manifestFails: Rule = {
  id: 'manifest-fails',
  component: 'workloads',
  follows: ['link', 'gateway', 'dns', 'etcd', 'control-plane', 'api'],
  produces: [],
  reads: ['logs'],
  title: 'Talos cannot fetch or apply one of its manifests',
  why: 'A URL in `extraManifests` is wrong or unreachable, or an inline manifest is invalid.',
  settings: [...EXTRA_MANIFESTS, ...INLINE_MANIFESTS],
  remedy: [`Correct or remove the manifest in ${THE_FILE}`, thenApply(), '.'],
  texts: {
    talos: [
      'k8s.ExtraManifestController … error downloading',
      'k8s.ExtraManifestController … error updating manifests',
      'k8s.ManifestApplyController … error creating',
    ],
  },
  find: onNodes((node, _, matches) => {
    const failures = logSinceChange(node, 'controller-runtime')
      .filter(matches)
      .filter((line) => !ETCD_FAILURE.test(line));
    return {
      evidence: lastQuotedLines(failures, 1).map((line) => `controller-runtime: ${line}`),
      settings: failures.at(-1)?.includes('error downloading') === true ? EXTRA_MANIFESTS : undefined,
      follows: possibleCauses(failures.at(-1) ?? ''),
    };
  }),
};

/** A download needs only the network. */
function possibleCauses(line: string): readonly Component[] {
  if (!line.includes('error downloading')) return ['etcd', 'control-plane', 'api'];
  return possibleCausesOfDial(line);
}
