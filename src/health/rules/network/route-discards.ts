import { ipsOf, namesOf, onNodes } from '../../search.ts';
import { defineRule } from '../../rule.ts';

export const routeDiscards = defineRule({
  id: 'route-discards',
  component: 'link',
  reads: ['connections', 'node-state'],
  uses: ['services'],
  title: 'A route discards cluster traffic',
  why: 'The node has a blackhole, unreachable or prohibit route for another node or for a system Service.',
  settings: ['BlackholeRouteConfig'],
  remedy: "Remove the route from the node's config, or from the pod that sets it.",
  find: onNodes(({ name, blackholes = [] }, evidence) => {
    // Match only single-address routes. Wider blackhole routes commonly guard against leaks, and more specific routes override them.
    const discarded = (ips: readonly string[]): readonly string[] =>
      blackholes.filter((route) => ips.includes(route.replace(/\/(32|128)$/, '')));
    const others = evidence.nodes
      .filter((node) => node.name !== name)
      .map((node) => ({ name: node.name, clusterIps: ipsOf(node) }));
    const hit = [...others, ...evidence.services].filter(({ clusterIps }) => discarded(clusterIps).length > 0);

    return {
      involves: namesOf(hit),
      evidence: hit.map((one) => `the route to ${discarded(one.clusterIps).join(', ')} (${one.name}) discards packets`),
    };
  }),
});
