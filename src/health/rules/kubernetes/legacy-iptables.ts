import { defineRule } from '../../rule.ts';
import { inPods } from '../../search.ts';

export const legacyIptables = defineRule({
  id: 'legacy-iptables',
  component: 'cni',
  reads: ['pods'],
  needs: ['pods'],
  title: 'A pod needs legacy iptables',
  why: 'The kernel of Talos 1.12 and later has only nftables.',
  remedy: 'Upgrade that component to a version that uses nftables.',
  texts: {
    assumed: ["can't initialize iptables table", 'could not load module ip_tables', 'Module ip_tables not found'],
  },
  find: inPods,
});
