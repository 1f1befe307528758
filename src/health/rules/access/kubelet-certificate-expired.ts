import type { Rule } from '../../rule.ts';
import { inLogs, onNodesWhere } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const kubeletCertificateExpired: Rule = {
  id: 'kubelet-certificate-expired',
  component: 'kubelet',
  follows: ['time'],
  reads: ['logs'],
  title: "The kubelet's client certificate has expired",
  why: 'The kubelet could not renew its certificate in time, because the API server was unreachable.',
  remedy: ['Restart the kubelet: ', cure('ichor talosctl NODE -- service kubelet restart'), '.'],
  texts: { kubelet: ['client certificate has expired', 'bootstrap client certificate in … is expired'] },
  find: onNodesWhere(({ facts }) => facts.kubernetesNode?.ready !== true, inLogs('kubelet')),
};
