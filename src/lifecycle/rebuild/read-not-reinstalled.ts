/** Reads what runs in the cluster now and will be missing after a `rebuild`. */
import { manifestsInstall, notReinstalled } from '../../addons/reinstalled.ts';
import { kindLister, listInstallations } from '../../kubernetes/installations.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { configOf, whoTurnsCniOff } from '../../render/configured.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes } from '../../spec/model.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { gitOpsOf } from '../../spec/gitops.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { leavesCniToUser, gitOpsRelease } from '../../spec/bootstrap/roles.ts';

const CNI_NAMES = ['cilium', 'calico', 'flannel', 'antrea', 'kube-ovn', 'kube-router', 'weave'];

export async function readNotReinstalled(
  deps: RunDeps,
  { cluster, observation }: PlanInput,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const session = observation.kubernetes.kind === 'read' ? deps.tools.kubernetes?.() : undefined;
  // A broken cluster must stay rebuildable, so a failure here is only reported.
  const running =
    session &&
    (await kindLister(session.objects, { signal })
      .then(listInstallations)
      .catch(() => undefined));
  signal.throwIfAborted();
  const manifests = controlPlanes(cluster).flatMap((node) => configOf(cluster, node)?.kubernetes.manifests ?? []);
  const lost = notReinstalled(cluster, manifests, running ?? []);
  const hasNetwork = !leavesCniToUser(cluster) || CNI_NAMES.some((name) => manifestsInstall(manifests, name));
  const { flux } = gitOpsOf(cluster);
  const { gitOpsTools = [] } = (observation.platform && valueOf(observation.platform)) ?? {};
  const hasFluxOperator = gitOpsTools.some(({ owner }) => owner.includes('flux-operator'));
  const findings: readonly (Finding | false)[] = [
    hasFluxOperator &&
      gitOpsRelease(cluster) === undefined &&
      flux !== undefined &&
      flux.manifests === undefined && {
        ...byRule('rebuild-other-flux'),
        message:
          "flux-operator runs Flux now, but the new cluster gets Flux's published manifest, without the settings of the FluxInstance",
        hint: 'If Git relies on them, as on a default decryption Secret, add flux-operator and flux-instance to `bootstrap.releases`.',
      },
    !hasNetwork && {
      ...byRule('rebuild-without-cni'),
      message: `${whoTurnsCniOff(cluster)}, so the new cluster has no pod network until you install one`,
      hint: 'Install it yourself after the rebuild, such as with your helmfile, and run `ichor apply` again. Or set it in `network.cni`: `ichor import cluster` in an empty directory generates that setting from the running cluster.',
    },
    lost.length > 0 && {
      ...byRule('not-reinstalled'),
      message: `the rebuild does not reinstall these workloads or anything that they deploy: ${lost.join(', ')}`,
      hint: 'Add these workloads to the cluster file or to its Git repository, or install them again afterwards.',
    },
    running === undefined && {
      ...byRule('workloads-unread'),
      message: 'the workloads could not be read from Kubernetes, so the plan cannot list those that will not come back',
    },
  ];

  return findings.filter((finding) => finding !== false);
}
