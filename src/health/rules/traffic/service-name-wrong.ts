import type { Rule } from '../../rule.ts';
import { failedTests } from '../paths.ts';

export const serviceNameWrong: Rule = {
  id: 'service-name-wrong',
  component: 'lookups',
  follows: [],
  reads: ['probe'],
  title: "A Service's name resolves to the wrong address",
  why: "Pods inherit the node's search domains, and try them first for any name with fewer than five dots. A wildcard record in one of them then matches full Service names and external names.",
  settings: ['machine.network.searchDomains', 'ResolverConfig.searchDomains'],
  remedy: 'Remove that search domain from the config or from DHCP, or remove its wildcard record.',
  find: failedTests({ address: 'the full name of a new Service resolves to the wrong address' }),
};
