import type { Rule } from '../../rule.ts';
import { combineFinders, inDiagnostics, onNodes } from '../../search.ts';

export const servingCertificatePending: Rule = {
  id: 'serving-certificate-pending',
  component: 'node',
  reads: ['symptoms', 'system-workloads'],
  restates: ['no-diagnostics', 'certificates'],
  title: "The kubelet's serving certificate has not been approved",
  why: 'With `rotate-server-certificates` the kubelet waits for an approver. Until then `kubectl logs`, `kubectl exec` and metrics fail.',
  remedy:
    'Approve the request with `kubectl certificate approve`, and install kubelet-serving-cert-approver so that renewals work.',
  texts: {
    apiserver: ['remote error: …tls: …internal error'],
    talos: ['kubelet server certificate rotation is enabled, but CSR is not approved'],
  },
  find: combineFinders(
    inDiagnostics('kubelet-csr'),
    onNodes(({ facts }, { kubernetes }) => ({
      evidence: (kubernetes?.pendingCertificates ?? [])
        .filter(({ node, signer }) => node === facts.kubernetesNode?.name && signer.endsWith('kubelet-serving'))
        .slice(-1)
        .map(({ name }) => `the request ${name} is pending`),
    })),
  ),
};
