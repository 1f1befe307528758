/** Every kubelet has a version that both the API server and its own Talos support (Kubernetes' version skew policy; Talos' support matrix). */
import { KUBELET_SKEW } from '../../catalog/kubernetes-upgrade.ts';
import { tryParseVersion } from '../../catalog/version.ts';
import { lintKubernetes } from '../../catalog/versions.ts';
import type { KubernetesNode } from '../../kubernetes/port.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { succeeded, waiting, type HealthCheck } from '../check.ts';
import { withMore } from '../combined-verdict.ts';

export const versionSkew: HealthCheck = {
  name: 'version-skew',
  title: 'kubelet versions are compatible',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const options = { signal: input.signal };
      const gitVersion = await session.version(options);
      const problems = (await session.nodes(options)).flatMap((node) => {
        const why = problemOf(node, gitVersion);
        return why === undefined ? [] : [`${node.name}: ${why}`];
      });
      const [first] = problems;

      // Not a failure, or it would block the run that upgrades the node.
      return first === undefined
        ? succeeded(`the API server runs ${gitVersion}`)
        : waiting(withMore(first, problems.length), problems);
    }),
};

function problemOf({ kubeletVersion, osImage = '' }: KubernetesNode, server: string): string | undefined {
  const own = tryParseVersion(kubeletVersion);
  const api = tryParseVersion(server);
  if (own === undefined || api === undefined) return undefined;
  if (own.minor > api.minor) return `its kubelet ${kubeletVersion} is newer than the API server (${server})`;
  if (api.minor - own.minor > KUBELET_SKEW)
    return `its kubelet ${kubeletVersion} is more than ${KUBELET_SKEW} minors older than the API server (${server})`;

  const talos = /^Talos \((v[\d.]+)/.exec(osImage)?.[1];
  const findings = talos === undefined ? [] : lintKubernetes(talos, kubeletVersion);
  return findings.find(({ severity }) => severity === 'error')?.message;
}
