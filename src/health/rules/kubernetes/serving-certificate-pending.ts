import { defineRule } from '../../rule.ts';
import { combineFinders, inDiagnostics, onNodes } from '../../search.ts';
import { conditional, inspect, thenApply, type Remedy } from '../../remedy.ts';
import { kubeletArgs, kubeletConfig } from '../settings.ts';

export const servingCertificatePending = defineRule({
  id: 'serving-certificate-pending',
  component: 'node',
  produces: ['kubelet-unreachable'],
  reads: ['symptoms', 'system-workloads'],
  uses: ['pendingCertificates'],
  // Talos gets the status of its static pods from the kubelet, which serves nothing without that certificate.
  title: "The kubelet's serving certificate has not been approved",
  why: 'With `rotate-server-certificates` the kubelet waits for an approver. Until then `kubectl logs`, `kubectl exec` and metrics fail.',
  settings: [...kubeletArgs('rotate-server-certificates'), ...kubeletConfig('serverTLSBootstrap')],
  remedy: remedyFor('NAME'),
  texts: {
    apiserver: ['remote error: …tls: …internal error'],
    talos: ['kubelet server certificate rotation is enabled, but CSR is not approved'],
  },
  find: combineFinders(
    onNodes(({ facts }, { pendingCertificates }) => {
      const request = pendingCertificates.findLast(
        ({ node, signer }) => node === facts.kubernetesNode?.name && signer.endsWith('kubelet-serving'),
      );
      return request && { evidence: [`the request ${request.name} is pending`], remedy: remedyFor(request.name) };
    }),
    (evidence, matches) =>
      inDiagnostics('kubelet-csr')(evidence, matches).map((one) => ({
        ...one,
        remedy: ['Install kubelet-serving-cert-approver. ', inspect('kubectl get csr'), ' lists the requests.'],
      })),
  ),
});

function remedyFor(request: string): Remedy {
  return [
    'Approve the request with ',
    conditional('kubectl certificate approve', request),
    ', and install kubelet-serving-cert-approver so that renewals work. Or remove `rotate-server-certificates` or `serverTLSBootstrap`',
    thenApply(),
    '.',
  ];
}
