/** Checks for unsigned kubelet certificate requests, and for cert-manager certificates that are not ready. */
import { stateOf } from '../../kubernetes/addons/state.ts';
import { skipped, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { readAwaitedCertificates } from '../orphans.ts';

export const certificates: HealthCheck = {
  name: 'certificates',
  title: 'certificates are issued',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const { signal } = input;
      const [requests, issued] = await Promise.all([
        readAwaitedCertificates(session, signal),
        session.objects.list({ apiVersion: 'cert-manager.io/v1', plural: 'certificates' }, { signal }),
      ]);
      const unsigned = requests.map(({ node }) => node);
      const unreadyCertificates = issued.flatMap((certificate) => {
        const state = stateOf(certificate);
        const { namespace = 'default', name } = certificate.metadata;
        return state.kind === 'current' ? [] : [`Certificate ${namespace}/${name}: ${state.why}`];
      });
      if (unsigned.length + issued.length === 0)
        return skipped('no kubelet is waiting for a certificate, and cert-manager is not installed');

      const evidence = [
        ...unsigned.map((node) => `system:node:${node} waits for a serving certificate`),
        ...unreadyCertificates,
      ];
      if (unsigned.length > 0)
        return waiting(
          `nothing has approved the serving certificate of ${unsigned.join(', ')}: logs and exec fail there; \`features: {metrics-server: {install: true}}\` installs an approver`,
          evidence,
        );

      const [first] = unreadyCertificates;
      if (first !== undefined)
        return waiting(`${first} (\`kubectl describe certificates -A\` shows details)`, evidence);

      return succeeded(`${issued.length} of ${issued.length} are ready`, evidence);
    }),
};
