import type { Remedy } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { nodeObjectOf, lastQuotedLines, onNodes } from '../../search.ts';
import { removeHostFile } from '../host-files.ts';

export const cniConfigLeftOver = defineRule({
  id: 'cni-config-left-over',
  component: 'cni',
  reads: ['connections', 'pods'],
  needs: ['networkAgents'],
  uses: ['pods'],
  title: 'A leftover CNI config overrides the running CNI',
  why: 'containerd uses the first file in /etc/cni/net.d. A removed CNI leaves its file there, so new pods get no network.',
  settings: [{ quoted: 'machine.files' }],
  remedy: remedyFor('NAME', '/etc/cni/net.d/FILE'),
  find: onNodes(({ name, facts, cniConfigs = [] }, { networkAgents, pods, podImage }) => {
    const [first, ...others] = cniConfigs.filter((path) => /\.(conf|conflist|json)$/.test(path)).toSorted();
    const isOfAgent = (path: string): boolean =>
      networkAgents.some(({ product }) => path.includes(product.toLowerCase()));
    const hidden = others.find(isOfAgent);
    if (first === undefined || hidden === undefined || isOfAgent(first)) return false;

    // Multus and Istio come first on purpose, and call the CNI themselves.
    if (!/cilium|flannel|calico|canal|weave|antrea/.test(first)) return false;

    const nodeObject = nodeObjectOf({ name, facts });
    const failures = pods
      .filter(({ node }) => node === nodeObject)
      .flatMap(({ messages }) => messages.filter((line) => line.includes('network for sandbox')));

    return {
      severity: failures.length > 0 ? 'error' : 'warning',
      evidence: [`${first} comes before ${hidden}, and its CNI does not run`, ...lastQuotedLines(failures, 1)],
      remedy: remedyFor(nodeObject, first, podImage),
    };
  }),
});

function remedyFor(nodeObject: string, path: string, image?: string): Remedy {
  return [
    'Delete the leftover with ',
    removeHostFile(nodeObject, path, image),
    '. The waiting pods then start automatically.',
  ];
}
