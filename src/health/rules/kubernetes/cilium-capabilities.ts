import { defineRule } from '../../rule.ts';
import { inPods } from '../../search.ts';

export const ciliumCapabilities = defineRule({
  id: 'cilium-capabilities',
  component: 'cni',
  reads: ['pods'],
  needs: ['pods'],
  title: 'Cilium requests capabilities that Talos does not grant',
  why: 'Talos refuses the capability SYS_MODULE, and mounts the cgroup file system itself.',
  objects: { kinds: ['DaemonSet'], of: 'cni' },
  remedy:
    'Use `network.cni: {cilium: …}`, which sets the Helm values that Talos needs. If you use your own values, drop SYS_MODULE, and set `cgroup.autoMount.enabled: false`.',
  texts: {
    other: ['unable to apply caps: operation not permitted', "can't apply capabilities: operation not permitted"],
  },
  find: inPods,
});
