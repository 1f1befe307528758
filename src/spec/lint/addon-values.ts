/**
 * Compares the values of add-ons with the machine configs and with Talos. Every finding is a warning: Git or another owner may supply other
 * values, and the file of a running cluster must stay usable.
 */
import { isRecord, type Fields } from '../../base/record.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { gitOpsOf } from '../gitops.ts';
import { controlPlanes } from '../model.ts';
import { installedFeatures } from '../node-features.ts';
import { calicoProblems } from './calico-values.ts';
import { ciliumProblems } from './cilium-values.ts';
import { featureProblems } from './feature-values.ts';
import { findingAt, type ConfigRule, type ConfiguredCluster } from './rule.ts';
import { badValueProblem, leavesOf, type ValuesProblem, type ValuesContext } from './values-problem.ts';
import { isPath } from '../chart-mirror.ts';

export const addonValuesRule: ConfigRule = { name: 'add-on values are compatible with the cluster', check };

interface Addon {
  readonly name: string;
  readonly title: string;
  /** The chart is a local one, which may have other defaults and templates. */
  readonly isLocal?: boolean;
  /** The path of the cluster file key that contains `values`. */
  readonly key: readonly string[];
  readonly values: Fields | undefined;
  /** Top-level keys that suggest the values were written for an umbrella chart or as a whole object. The add-on itself has no such keys. */
  readonly wrappers: readonly string[];
  readonly problems?: (context: ValuesContext) => readonly ValuesProblem[];
}

function check(cluster: ConfiguredCluster): readonly Finding[] {
  const [plane] = controlPlanes(cluster);
  const kubernetes = plane && cluster.configOf(plane)?.kubernetes;
  if (kubernetes === undefined) return [];

  return addonsOf(cluster).flatMap(({ name: addon, title, isLocal, key, values = {}, wrappers, problems }) => {
    const context = { cluster, kubernetes, values };
    const wrapper = wrappers.find((name) => isRecord(values[name]));
    const found =
      wrapper === undefined
        ? [...(problems?.(context) ?? []), ...clusterDomainProblems(context)]
        : [nestedValuesProblem(wrapper)];

    return found.map(({ value, message, certain, ...problem }) =>
      findingAt(
        cluster,
        { ...problem, addon, message: `${title}: ${message}`, certain: certain && !isLocal ? certain : undefined },
        [...key, 'values', ...value.split('.')],
        [...key, 'values'],
        key.slice(0, 2),
      ),
    );
  });
}

function addonsOf(cluster: ConfiguredCluster): readonly Addon[] {
  const { cni } = cluster.network;
  const wants = cni.kind === 'none' ? cni.install : undefined;
  const { argocd } = gitOpsOf(cluster);

  // Skip the wrapper check for a custom chart, which may itself be an umbrella chart.
  const unlessOwn = (chart: string | undefined, names: readonly string[]) =>
    chart === undefined ? [...names, 'spec'] : [];
  const ofCni = {
    name: 'cni',
    isLocal: isPath(wants?.mirror?.chart ?? ''),
    key: ['network', 'cni', wants?.product ?? ''],
    values: wants?.values,
  };
  const addons: readonly (Addon | false)[] = [
    wants?.product === 'cilium' && {
      ...ofCni,
      title: 'Cilium',
      wrappers: unlessOwn(wants.mirror?.chart, ['cilium']),
      problems: ciliumProblems,
    },
    wants?.product === 'calico' && {
      ...ofCni,
      title: 'Calico',
      wrappers: ['installation', 'spec', 'tigera-operator'],
      problems: calicoProblems,
    },
    argocd !== undefined && {
      name: 'gitops',
      title: 'Argo CD',
      key: ['gitops', 'argocd'],
      values: argocd.values,
      wrappers: unlessOwn(argocd.mirror?.chart, ['argo-cd', 'argocd']),
      problems: argoCdProblems,
    },
    ...installedFeatures(cluster).map((feature) => ({
      name: feature.name,
      title: feature.name,
      key: ['features', feature.name, 'install'],
      values: feature.wants.values,
      wrappers: unlessOwn(feature.wants.chart, feature.addon.chart?.name.split('/').slice(-1) ?? []),
      problems: (context: ValuesContext) => featureProblems(feature, context),
    })),
  ];

  return addons.filter((addon) => addon !== false);
}

function nestedValuesProblem(wrapper: string): ValuesProblem {
  return {
    ...byRule('addon-values-nested'),
    value: wrapper,
    message: `the values under \`${wrapper}\` have no effect, because there is no such top-level value`,
    hint: `These values are nested as for an umbrella chart or a complete Kubernetes object. Move them to the top level, or name their file as \`FILE#${wrapper}\`.`,
  };
}

function clusterDomainProblems({ values, kubernetes: { domain } }: ValuesContext): readonly ValuesProblem[] {
  return leavesOf(values)
    .filter(
      ([name, value]) =>
        /(^|\.)(kubernetesC|c)lusterDomain$/.test(name) &&
        typeof value === 'string' &&
        !['', domain, `${domain}.`].includes(value),
    )
    .map(([name]) =>
      badValueProblem(name, `is not the cluster's domain, so names of Services do not resolve`, `Write ${domain}.`),
    );
}

function argoCdProblems({ values, kubernetes }: ValuesContext): readonly ValuesProblem[] {
  const written = new Map(leavesOf(values));
  const namespace = written.get('namespaceOverride') || 'argocd';
  const hasRedis =
    written.get('redis-ha.enabled') === true ||
    values['externalRedis'] !== undefined ||
    written.has('configs.params.redis.server');

  return [
    namespace !== 'argocd' &&
      badValueProblem(
        'namespaceOverride',
        'moves Argo CD out of the namespace argocd, where Ichor puts its Application and Secrets',
      ),
    written.get('crds.install') === false &&
      !kubernetes.manifests.some((text) => text.includes('argoproj')) &&
      badValueProblem('crds.install', 'is false, so a new cluster lacks the Application CRD'),
    written.get('redis.enabled') === false &&
      !hasRedis &&
      badValueProblem(
        'redis.enabled',
        'is false, and no other Redis is configured',
        'Remove the value, or set `redis-ha` or `externalRedis`.',
      ),
  ].filter((problem) => problem !== false);
}
