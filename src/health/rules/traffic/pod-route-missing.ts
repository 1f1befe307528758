import { placementOf, hasActiveWorkload, STARTING_MS } from '../../object-facts.ts';
import { ipsOf, isUp, namesOf, onNodes } from '../../search.ts';
import { POD_COMPONENTS, defineRule } from '../../rule.ts';
import { ifQuoted, linkSettings } from '../settings.ts';

export const podRouteMissing = defineRule({
  id: 'pod-route-missing',
  component: 'cni',
  follows: ['machine', 'link', 'kubelet', 'manifests', 'permissions'],
  produces: POD_COMPONENTS,
  reads: ['connections', 'node-state', 'objects', 'system-workloads'],
  needs: ['placements', 'workloads'],
  normalDuring: ['boot', 'run'],
  title: "The node has no working route to another node's pods",
  why: "flannel sets one route for each node's pod range. Without it, pods on the two nodes cannot reach each other.",
  settings: ifQuoted(...linkSettings('routes')),
  remedy:
    "Delete the node's kube-flannel pod, which sets the routes when it starts. Remove any other route for that range.",
  find: (evidence, matches) => {
    const ranges = evidence.nodes.filter(isUp).flatMap((owner) => {
      const { podRanges: [range] = [], ageMs = 0 } = placementOf(owner, evidence) ?? {};
      return range !== undefined && ageMs > STARTING_MS
        ? { owner, range, gateways: [range.replace(/\/.*/, ''), ...ipsOf(owner)] }
        : [];
    });

    // flannel's WireGuard backend does not create per-node routes.
    const hasRoutes = evidence.nodes.some(({ routes }) =>
      routes?.some(({ destination }) => ranges.some(({ range }) => range === destination)),
    );
    if (!hasRoutes || !hasActiveWorkload(evidence, 'kube-flannel')) return [];

    return onNodes((node) => {
      const { routes, blackholes = [] } = node;
      if (routes === undefined || !ranges.some(({ owner }) => owner === node)) return false;

      const broken = ranges.flatMap(({ owner, range, gateways }) => {
        const via = routes.filter(({ destination }) => destination === range).map(({ gateway }) => gateway);
        const wrong = via.find((gateway) => !gateways.includes(gateway));
        const fault = blackholes.includes(range)
          ? 'discards packets'
          : via.length === 0
            ? 'is missing'
            : wrong && `leads to ${wrong}`;

        return owner === node || fault === undefined
          ? []
          : { name: owner.name, line: `the route to ${range} (${owner.name}) ${fault}` };
      });

      return { involves: namesOf(broken), evidence: broken.map(({ line }) => line) };
    })(evidence, matches);
  },
});
