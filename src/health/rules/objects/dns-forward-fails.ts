import { groupBy } from '../../../base/node-names.ts';
import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { failedForward } from '../../object-facts.ts';
import { conditional } from '../../remedy.ts';
import { defineRule, type Detection } from '../../rule.ts';
import { nodeNamed } from '../../search.ts';

/** CoreDNS logs only when a pod asks, which is rare on a quiet cluster. */
const RECENT_MS = 5 * 60_000;
const CURRENT_MS = 60_000;
/** One slow lookup gives two lines, for A and AAAA. */
const MIN_FAILURES = 3;
/** A working resolver also times out for a domain whose own servers are dead. */
const MIN_DOMAINS = 3;

export const dnsForwardFails = defineRule({
  id: 'dns-forward-fails',
  component: 'services',
  follows: ['link', 'gateway', 'cni', 'pod-traffic'],
  produces: ['upstream-dns-fails'],
  reads: ['objects'],
  needs: ['podLogs'],
  normalDuring: ['boot'],
  title: 'CoreDNS forwards to an unreachable resolver',
  why: 'Pods cannot resolve the forwarded names. The nodes use other name servers, so they are not affected.',
  objects: { kinds: ['ConfigMap'], of: 'coredns' },
  remedy: [
    'Bring that resolver back, or correct `forward` with ',
    conditional('kubectl -n kube-system edit configmap coredns'),
    '.',
  ],
  afterwards: [' Then run ', conditional('kubectl -n kube-system rollout restart deployment coredns'), '.'],
  find(evidence) {
    const failures = evidence.podLogs.flatMap(({ pod, node: name, lines }) => {
      const node = nodeNamed(evidence, name);
      const now = evidence.nodes.find((one) => one.name === node)?.now ?? evidence.at;
      const reload = lines.findLastIndex(({ text }) => text.includes('Reloading complete'));

      return lines.slice(reload + 1).flatMap(({ at, text }) => {
        const failed = failedForward(text, evidence);
        return failed !== undefined && now - at < RECENT_MS ? { ...failed, pod, node, text, ageMs: now - at } : [];
      });
    });
    return [...groupBy(failures, ({ resolver }) => resolver).values()]
      .filter((own) => own.length >= MIN_FAILURES)
      .map((own): Detection => {
        const [{ resolver, pod, text }] = own;
        const current = own.filter(({ ageMs }) => ageMs < CURRENT_MS);
        const domains = new Set(current.map(({ name }) => name.split('.').slice(-3).join('.')));

        return {
          subject: resolver,
          involves: own.map(({ node }) => node),
          severity: domains.size >= MIN_DOMAINS ? 'error' : 'warning',
          evidence: [
            `${own.length} queries to ${resolver} failed within five minutes`,
            `pod ${pod}: ${condenseMessage(text)}`,
          ],
        };
      });
  },
});
