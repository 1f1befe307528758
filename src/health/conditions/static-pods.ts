/** Each control plane reports that its Kubernetes static pods run. */
import type { HealthCheck } from '../check.ts';
import { controlPlaneNodes, checkEveryNode } from '../every-node.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { staticPodStatusKind } from '../../talos-api/resources/kubernetes.ts';

export const CONTROL_PLANE_COMPONENTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;

export const staticPods: HealthCheck = {
  name: 'static-pods',
  title: 'control plane static pods are running',
  stage: 'kubernetes-api',
  check: (input) =>
    checkEveryNode(input, controlPlaneNodes(input), async (node) => {
      const pods = await readAll(node.session, staticPodStatusKind, { signal: input.signal });
      const problems = CONTROL_PLANE_COMPONENTS.flatMap((component) => {
        const pod = pods.find(({ id }) => id.startsWith(`kube-system/${component}`));
        // Talos derives its own readiness from these statuses, which lag the Kubernetes API by up to 15 s.
        return pod === undefined ? `no ${component}` : pod.isReady ? [] : `${component} is not ready`;
      });
      if (problems.length > 0) return problems.join(', ');

      // Ask the API server directly, since its pod may have no readiness probe.
      const why = await input.whyApiServerIsDown?.(node.address);
      if (why?.includes('ECONNREFUSED') === true) return 'kube-apiserver is running but not listening';

      return why === undefined ? undefined : `kube-apiserver is running but not ready: ${why}`;
    }),
};
