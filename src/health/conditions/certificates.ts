/** Checks for unsigned kubelet certificate requests, and for cert-manager certificates that are not ready. */
import { reportedState } from '../../kubernetes/addons/state.ts';
import { CERTIFICATES } from '../../kubernetes/kinds/cert-manager.ts';
import { titleOf } from '../../kubernetes/kinds/fields.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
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
        listKind(session.objects, CERTIFICATES, { signal }),
      ]);
      const unsigned = requests.map(({ node }) => node);
      const unreadyCertificates = issued.flatMap((certificate) => {
        const state = reportedState(certificate);
        return state.kind === 'current' ? [] : [`${titleOf(certificate)}: ${state.why}`];
      });
      if (unsigned.length + issued.length === 0)
        return skipped('no kubelet is waiting for a certificate, and cert-manager is not installed');

      const evidence = [
        ...unsigned.map((node) => `system:node:${node} waits for a serving certificate`),
        ...unreadyCertificates,
      ];
      if (unsigned.length > 0)
        return waiting(
          `the serving certificate of ${unsigned.join(', ')} is not approved, so logs and exec fail there. To install an approver, set \`features: {metrics-server: {install: true}}\``,
          evidence,
        );

      const [first] = unreadyCertificates;
      if (first !== undefined)
        return waiting(`${first} (\`kubectl describe certificates -A\` shows details)`, evidence);

      return succeeded(`${issued.length} of ${issued.length} are ready`, evidence);
    }),
};
