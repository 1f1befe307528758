/** Plan findings about a CNI that is also defined in the GitOps repository. */
import type { Recipe } from '../../addons/recipe.ts';
import { FROM_GIT } from '../../kubernetes/addons/inventory.ts';
import { type Observation, valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { gitOpsOf } from '../../spec/gitops.ts';
import { type Cluster, controlPlanes } from '../../spec/model.ts';
import { configOf } from '../../render/configured.ts';
import { missingCrdProblems } from '../../spec/lint/cilium-values.ts';
import { findingAt } from '../../spec/lint/rule.ts';
import { premiseOf } from '../core/plan/premises.ts';
import type { PlanInput } from '../core/step/draft.ts';
import type { Step } from '../core/step/step.ts';
import { gitOpsRelease, mayBringCrdsBeforeCni } from '../../spec/bootstrap/roles.ts';

/** True if the CNI was installed from Git, so that the GitOps tool updates it and the cluster file does not. */
export function isManagedByGitOps(cluster: Cluster, installed: string | undefined): boolean {
  const { argocd, flux } = gitOpsOf(cluster);
  // A release of the chain may name the repository in its values, and the file then has only a checkout.
  const syncs = (argocd ?? flux)?.repo !== undefined || gitOpsRelease(cluster) !== undefined;
  return installed?.startsWith(FROM_GIT) === true && syncs;
}

/** A suffix for a step's reason that names the source of the version and values. */
export function originText({ cniInGit }: Observation): string {
  if (cniInGit === undefined) return '';
  if (cniInGit.kind === 'unread' || cniInGit.value === null)
    return `; the version and values come from the cluster file${cniInGit.kind === 'read' ? ', since Git has no chart for it' : ''}`;
  const { place, version } = cniInGit.value;
  return `; ${version === undefined ? 'its values come' : `version ${version} and the values come`} from Git: ${place}`;
}

/** The findings for the step that installs the CNI. */
export function gitFindings(recipe: Recipe, step: Step, { cluster, observation }: PlanInput): readonly Finding[] {
  return [...chartFindings(recipe, cluster, observation), ...crdFindings(cluster, observation)].map((finding) => ({
    ...finding,
    addon: recipe.name,
    ...(premiseOf(finding, [step], observation) === 'seen' && { stops: [step.id] }),
  }));
}

function crdFindings(cluster: Cluster, { cniInGit }: Observation): readonly Finding[] {
  const { place, needsCrds } = (cniInGit && valueOf(cniInGit)) ?? {};
  if (needsCrds === undefined || mayBringCrdsBeforeCni(cluster)) return [];

  const manifests = controlPlanes(cluster).flatMap((node) => configOf(cluster, node)?.kubernetes.manifests ?? []);
  return missingCrdProblems(needsCrds, manifests).map(({ value, message, ...problem }) =>
    findingAt(
      cluster,
      { ...problem, message: `Cilium, with the values of ${place} in Git: ${message}` },
      ['network', 'cni', 'cilium', 'values', ...value.split('.')],
      ['network', 'cni'],
    ),
  );
}

function chartFindings({ title }: Recipe, cluster: Cluster, { cniInGit }: Observation): readonly Finding[] {
  const origin = cluster.originOf(['network', 'cni'])?.where;
  const where = origin === undefined ? {} : { where: origin };
  if (cniInGit === undefined) return [];
  if (cniInGit.kind === 'unread')
    return [
      {
        ...byRule('cni-not-from-git'),
        message: `${title} is installed from the cluster file, not from Git: ${cniInGit.why}`,
        hint: 'If Git has a different version or values, the first sync restarts the network of every node. Point `checkout:` at a local copy of the repository, or set the same version and values in `network.cni`.',
        ...where,
      },
    ];

  const { place = '', differences = [], missing = [], loadsModules } = cniInGit.value ?? {};
  return [
    ...(differences.length === 0
      ? []
      : [
          {
            ...byRule('cni-differs-from-git'),
            message: `\`network.cni\` differs from ${place} in Git, which takes precedence: ${differences.join('; ')}`,
            hint: 'Omit the version and values from `network.cni`, or change them in Git.',
            ...where,
          },
        ]),
    ...(missing.length === 0
      ? []
      : [
          {
            ...byRule('cni-lacks-for-talos'),
            certain: loadsModules ? ('always' as const) : undefined,
            message: `${place} in Git lacks values that ${title} needs on Talos: ${missing.join('; ')}`,
            hint: missingValuesHint(missing),
            ...where,
          },
        ]),
  ];
}

/** Values that replace kube-proxy were written on purpose, so there the cluster file has to follow Git. */
function missingValuesHint(missing: readonly string[]): string {
  const inGit = 'in Git before you run `ichor apply`.';
  if (!missing.includes('`kubeProxyReplacement: false`')) return `Add the missing values ${inGit}`;
  const proxy =
    'The values in Git replace kube-proxy, so write `kubeProxy: false` under `network` in the cluster file.';
  return missing.length === 1 ? proxy : `${proxy} Add the other values ${inGit}`;
}
