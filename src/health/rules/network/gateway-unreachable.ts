import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { thenApply } from '../../remedy.ts';
import { linkSettings, ifQuoted } from '../settings.ts';

export const gatewayUnreachable: Rule = {
  id: 'gateway-unreachable',
  component: 'gateway',
  follows: ['link'],
  reads: ['connections'],
  title: 'The gateway is unreachable',
  why: "The node reaches only its own subnet, so name servers, time servers and registries outside it are unreachable. The gateway's address is wrong, or the router is down.",
  settings: ifQuoted(...linkSettings('routes')),
  withoutSetting:
    'No config sets that gateway. Correct it at its source, such as the DHCP server, or bring the router back.',
  remedy: ['Correct `network.gateway`', thenApply(' and run '), ', or bring the router back.'],
  find: onNodes(({ routes = [], silentNeighbours = [] }) => ({
    evidence: routes.flatMap(({ destination, gateway }) =>
      destination === '' && silentNeighbours.includes(gateway)
        ? `the default route goes to ${gateway}, which does not answer ARP requests`
        : [],
    ),
  })),
};
