import { capitalised } from '../../../base/capitalised.ts';
import { blameNodes, failedPaths } from '../paths.ts';
import { defineRule } from '../../rule.ts';
import { FIREWALL, POD_OBJECTS } from '../settings.ts';
import type { With } from '../../needs.ts';

export const podTrafficFails = defineRule({
  id: 'pod-traffic-fails',
  component: 'pod-traffic',
  follows: ['link', 'peers', 'cni'],
  reads: ['probe'],
  uses: ['networkAgents'],
  title: 'Pods cannot reach each other',
  why: "A firewall, a cluster-wide network policy or a broken tunnel drops the CNI's traffic.",
  settings: FIREWALL,
  objects: { kinds: POD_OBJECTS, of: 'cni' },
  remedy: "Allow the CNI's traffic between the nodes, and restart its agent on NODE.",
  find(evidence) {
    const remedy = remedyFor(evidence);
    const paths = failedPaths(evidence, 'pod');

    return blameNodes(paths, ({ from, to }) => `a pod on ${from} gets no answer from a pod on ${to}`).map((found) =>
      remedy === undefined ? found : { ...found, remedy },
    );
  },
});

const DEFAULT_TUNNELS: Readonly<Record<string, string>> = {
  flannel: 'UDP 4789',
  cilium: 'UDP 8472',
  calico: 'UDP 4789',
};

/** Undefined unless the CNI is known. */
function remedyFor({ networkAgents, cniTunnels }: With<'networkAgents'>): string | undefined {
  const [{ product = '', isIchors = false } = {}] = networkAgents;
  const standard = DEFAULT_TUNNELS[product];
  if (standard === undefined) return undefined;

  const name = product === 'flannel' ? product : capitalised(product);
  const tunnels = isIchors ? cniTunnels : undefined;
  const values = tunnels === undefined ? '' : ` If its \`values\` have changed, check them first.`;

  return tunnels?.length === 0
    ? `${name} uses no tunnel here, so each node needs a route to the pods of the others. Check the routing in its \`values\`.`
    : `Allow the traffic of ${name} between the nodes (${tunnels?.join(' and ') ?? `by default ${standard}`}), and restart its agent on NODE.${values}`;
}
