/** Kubernetes reports a ready pod of each control plane component on every control plane. */
import { isTrue } from '../../kubernetes/port.ts';
import { failed, succeeded, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { controlPlaneNodes } from '../every-node.ts';
import { CONTROL_PLANE_COMPONENTS } from './static-pods.ts';
import { undecided, unreachableNames } from '../combined-verdict.ts';
import { isOrphanedPod } from '../orphans.ts';

export const controlPlaneComponents: HealthCheck = {
  name: 'control-plane-components',
  title: 'control plane components are ready',
  stage: 'kubernetes-api',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const wanted = controlPlaneNodes(input).length;
      const nodes = await session.nodes({ signal: input.signal });
      const listed = await session.pods(
        { namespace: 'kube-system', labelSelector: `k8s-app in (${CONTROL_PLANE_COMPONENTS.join(',')})` },
        { signal: input.signal },
      );
      const pods = listed.filter(
        ({ nodeName }) =>
          !isOrphanedPod(nodeName, nodes) && input.pending?.removedNodes.some((name) => name === nodeName) !== true,
      );
      const counts = CONTROL_PLANE_COMPONENTS.map((component) => {
        const ready = pods.filter(
          (pod) => pod.labels['k8s-app'] === component && isTrue(pod.conditions, 'Ready'),
        ).length;
        return { component, ready };
      });
      const evidence = counts.map(({ component, ready }) => `${component}: ${ready} of ${wanted} ready`);
      const short = counts.find(({ ready }) => ready !== wanted);
      const silent = unreachableNames(controlPlaneNodes(input));
      if (short !== undefined && counts.every(({ ready }) => ready <= wanted && ready >= wanted - silent.length))
        return undecided(silent, wanted, evidence);

      return short === undefined
        ? succeeded(`${wanted} of each component`, evidence)
        : failed(`${short.component}: ${short.ready} of ${wanted} ready`, evidence);
    }),
};
