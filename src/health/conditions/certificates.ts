/** Checks for unsigned kubelet certificate requests, and for cert-manager certificates that are not ready. */
import { stateOf } from '../../kubernetes/addons/state.ts';
import { map, objects as objectsIn, text } from '../../kubernetes/objects.ts';
import type { LiveObject } from '../../kubernetes/port.ts';
import { skipped, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';

export const certificates: HealthCheck = {
  name: 'certificates',
  title: 'certificates are issued',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async ({ objects }) => {
      const { signal } = input;
      const [requests, issued] = await Promise.all([
        objects.list({ apiVersion: 'certificates.k8s.io/v1', plural: 'certificatesigningrequests' }, { signal }),
        objects.list({ apiVersion: 'cert-manager.io/v1', plural: 'certificates' }, { signal }),
      ]);
      const unsigned = [
        ...new Set(requests.filter(isUnsigned).map((request) => text(map(request, 'spec'), 'username') ?? '')),
      ];
      const unreadyCertificates = issued.flatMap((certificate) => {
        const state = stateOf(certificate);
        const { namespace = 'default', name } = certificate.metadata;
        return state.kind === 'current' ? [] : [`Certificate ${namespace}/${name}: ${state.why}`];
      });
      if (unsigned.length + issued.length === 0)
        return skipped('no kubelet is waiting for a certificate, and cert-manager is not installed');
      const evidence = [...unsigned.map((user) => `${user} waits for a serving certificate`), ...unreadyCertificates];
      if (unsigned.length > 0)
        return waiting(
          `nothing has approved the serving certificate of ${unsigned.map((user) => user.replace('system:node:', '')).join(', ')}: logs and exec fail there; \`features: {metrics-server: {install: true}}\` installs an approver`,
          evidence,
        );
      const [first] = unreadyCertificates;
      if (first !== undefined)
        return waiting(`${first} (\`kubectl describe certificates -A\` shows details)`, evidence);
      return succeeded(`${issued.length} of ${issued.length} are ready`, evidence);
    }),
};

/** True for a kubelet serving certificate request that is neither approved nor denied. */
function isUnsigned(request: LiveObject): boolean {
  return (
    text(map(request, 'spec'), 'signerName') === 'kubernetes.io/kubelet-serving' &&
    objectsIn(map(request, 'status')['conditions']).length === 0
  );
}
