import { failedTests } from '../paths.ts';
import type { Rule } from '../../rule.ts';
import { NAME_SERVERS, HOST_DNS } from '../settings.ts';

export const upstreamDnsFails: Rule = {
  id: 'upstream-dns-fails',
  component: 'lookups',
  follows: ['gateway', 'dns', 'cni', 'pod-traffic', 'services'],
  reads: ['probe'],
  title: 'Pods cannot resolve names outside the cluster',
  why: 'CoreDNS resolves Service names, but gets no answer from its upstream resolver.',
  settings: [...HOST_DNS, ...NAME_SERVERS],
  objects: { kinds: ['ConfigMap'], of: 'coredns' },
  remedy: 'Check `forward` in the Corefile, and whether pods reach that resolver.',
  find: failedTests({ upstream: 'the lookup of an external name fails or times out' }),
};
