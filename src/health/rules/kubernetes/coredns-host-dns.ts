import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { defineRule } from '../../rule.ts';
import { nodeNamed } from '../../search.ts';
import { conditional, thenApply } from '../../remedy.ts';
import { HOST_DNS } from '../settings.ts';
import { YOUR_PATCHES } from '../../file-terms.ts';

const RECENT_MS = 2 * 60_000;

export const corednsHostDns = defineRule({
  id: 'coredns-host-dns',
  component: 'cni',
  follows: ['dns'],
  produces: ['system-pod-errors', 'upstream-dns-fails'],
  reads: ['system-workloads', 'objects'],
  needs: ['ciliumBypassesHost', 'podLogs'],
  title: "CoreDNS cannot reach the node's resolver",
  why: "Talos forwards cluster DNS to 169.254.116.108, which Cilium's BPF masquerading does not route.",
  settings: HOST_DNS,
  remedy: [
    `Set \`hostDNS.forwardKubeDNSToHost: false\` in ${YOUR_PATCHES}: under \`machine.features\`, or from Talos 1.14 on in ResolverConfig`,
    thenApply('. Run '),
    '.',
  ],
  afterwards: [' Then run ', conditional('kubectl -n kube-system rollout restart deployment coredns'), '.'],
  texts: { other: ['169.254.116.108:53: i/o timeout'] },
  find(evidence, matches) {
    const { ciliumBypassesHost, podLogs } = evidence;
    // Without Cilium's setting, the same line means only that a name server is slow.
    if (!ciliumBypassesHost) return [];

    // CoreDNS stays ready while its upstream is silent, so it is never among the troubled pods.
    return podLogs.flatMap(({ pod, node: name, lines }) => {
      const node = nodeNamed(evidence, name);
      const now = evidence.nodes.find((one) => one.name === node)?.now ?? evidence.at;
      const last = lines.findLast(({ at, text }) => now - at < RECENT_MS && matches(text));
      return last === undefined ? [] : { node, evidence: [`pod ${pod}: ${condenseMessage(last.text)}`] };
    });
  },
});
