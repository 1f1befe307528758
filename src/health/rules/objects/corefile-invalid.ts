import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { onCluster } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const corefileInvalid = defineRule({
  id: 'corefile-invalid',
  component: 'services',
  produces: ['pod-dns-fails', 'upstream-dns-fails'],
  reads: ['objects'],
  needs: ['podLogs', 'pods'],
  isOfObject: true,
  title: 'CoreDNS rejects its changed Corefile',
  why: 'Running pods keep the previous Corefile. Each new pod crashes.',
  objects: { kinds: ['ConfigMap'], of: 'coredns' },
  remedy: ['Correct the Corefile with ', conditional('kubectl -n kube-system edit configmap coredns'), '.'],
  texts: {
    other: [
      'Corefile changed but reload failed',
      'Corefile parse failed',
      'Corefile: … Error during parsing',
      'Corefile: … Syntax error',
    ],
  },
  find: onCluster(({ podLogs, pods }, matches) => ({
    evidence: podLogs.flatMap(({ pod, lines }) => {
      // Skip unready pods, because the crash rules already report this log line.
      if (pods.some(({ name }) => name === pod)) return [];
      const last = lines.findLast(({ text }) => matches(text) || text.includes('Reloading complete'));
      return last !== undefined && matches(last.text) ? `pod ${pod}: ${condenseMessage(last.text)}` : [];
    }),
  })),
});
