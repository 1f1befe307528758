import { hasActiveWorkload } from '../../object-facts.ts';
import { onNodes } from '../../search.ts';
import { POD_COMPONENTS, defineRule } from '../../rule.ts';
import { conditional, thenApply } from '../../remedy.ts';
import { sysctls } from '../settings.ts';

export const forwardingOff = defineRule({
  id: 'forwarding-off',
  component: 'cni',
  produces: POD_COMPONENTS,
  reads: ['connections', 'system-workloads'],
  uses: ['workloads'],
  title: 'A kernel setting that pod traffic needs is off',
  why: 'Without `ip_forward`, pod traffic cannot leave the node. Without `bridge-nf-call-iptables`, a Service fails whenever it picks a pod on the same node.',
  settings: sysctls('net.ipv4.ip_forward', 'net.ipv4.conf.all.forwarding', 'net.bridge.bridge-nf-call-iptables'),
  remedy: ['Remove the setting from the sysctls', thenApply(), '.'],
  withoutSetting: [
    'No config sets it, so a privileged pod must have changed it. Stop that pod, and run ',
    conditional('ichor reboot NODE'),
    '.',
  ],
  find: onNodes(({ sysctls = {} }, evidence) => ({
    evidence: [
      'net.ipv4.ip_forward',
      ...(hasActiveWorkload(evidence, 'kube-flannel') ? ['net.bridge.bridge-nf-call-iptables'] : []),
    ].flatMap((name) => (sysctls[name] === 0 ? `${name} is 0` : [])),
  })),
});
