import { isControlPlaneSettled, OVERDUE_MS, formatSeconds } from '../../object-facts.ts';
import { lastQuotedLines, logOf, onNodes } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { conditional, inspect } from '../../remedy.ts';
import { KUBELET_OPTIONS } from '../settings.ts';

export const kubeletSilent = defineRule({
  id: 'kubelet-silent',
  component: 'node',
  follows: ['machine', 'link', 'time', 'peers', 'runtime', 'etcd', 'kubelet', 'control-plane', 'api', 'endpoint'],
  reads: ['objects'],
  needs: ['leases', 'settledMs'],
  normalDuring: ['boot', 'run', 'restart'],
  title: 'The kubelet has stopped reporting',
  why: 'The kubelet hangs, or the API server does not accept its requests. Its Node still shows as Ready, and will soon be NotReady.',
  settings: KUBELET_OPTIONS,
  remedy: [
    inspect('ichor logs NODE kubelet'),
    ' shows why. If the node reaches the Kubernetes API, run ',
    conditional('ichor talosctl NODE -- service kubelet restart'),
    ', which keeps the pods running. If that does not help, run ',
    conditional('ichor reboot NODE'),
    '.',
  ],
  find: onNodes((node, evidence) => {
    const { name, ready } = node.facts.kubernetesNode ?? {};
    const { ageMs = 0 } = evidence.leases.find((lease) => lease.name === `kube-node-lease/${name}`) ?? {};

    return (
      ready === true &&
      ageMs > OVERDUE_MS &&
      isControlPlaneSettled(evidence) && {
        evidence: [
          `its Lease was last renewed ${formatSeconds(ageMs)} ago`,
          ...lastQuotedLines(logOf(node, 'kubelet'), 1),
        ],
      }
    );
  }),
});
