/** Lists that Talos' merge appends to, and in which Kubernetes refuses a repeated entry. Talos validates none of them. */
import { listAt, mapAt, textAt, textsAt } from './accessors.ts';
import type { ConfigDocuments } from './documents.ts';
import type { EffectiveKubernetes } from './kubernetes.ts';

export interface UniqueList {
  /** The program that does not start. */
  readonly component: string;
  readonly title: string;
  /** The value that identifies each entry. */
  readonly keys: readonly string[];
  /** Where a patch adds to the list, in any kind of document. */
  readonly paths: readonly (readonly string[])[];
}

const STATIC_PODS = {
  apiServer: 'kube-apiserver',
  controllerManager: 'kube-controller-manager',
  scheduler: 'kube-scheduler',
};

export function uniqueLists(config: ConfigDocuments, parts: EffectiveKubernetes['parts']): readonly UniqueList[] {
  const authorizers = ['cluster', 'apiServer', 'authorizationConfig'];
  const fieldOfEach = (path: readonly string[], field: string): readonly string[] =>
    listAt(config.legacy, ...path).flatMap((entry) => textAt(entry, field) ?? []);

  // With these arguments Talos leaves the authorization config out.
  const isByMode = Object.keys(parts.apiServer.args).some((name) => /^authorization-(mode$|webhook-)/.test(name));
  return [
    ...exemptions(config, parts),
    {
      component: 'kube-apiserver',
      title: '`authorizationConfig`',
      keys: isByMode ? [] : fieldOfEach(authorizers, 'name'),
      paths: [authorizers],
    },
    {
      component: 'kube-scheduler',
      title: '`profiles`',
      keys: listAt(parts.scheduler.config, 'profiles').flatMap((profile) => textAt(profile, 'schedulerName') ?? []),
      paths: [
        ['cluster', 'scheduler', 'config', 'profiles'],
        ['config', 'profiles'],
      ],
    },
    ...Object.entries(STATIC_PODS).map(([key, component]) => {
      const path = ['cluster', key, 'extraVolumes'];
      return { component, title: '`extraVolumes`', keys: fieldOfEach(path, 'mountPath'), paths: [path] };
    }),
  ];
}

function exemptions(
  { legacy, all }: ConfigDocuments,
  { apiServer }: EffectiveKubernetes['parts'],
): readonly UniqueList[] {
  const isOff = apiServer.args['disable-admission-plugins']?.some((names) => names.split(',').includes('PodSecurity'));
  if (isOff === true || 'admission-control-config-file' in apiServer.args) return [];

  const path = ['cluster', 'apiServer', 'admissionControl'];
  const plugins = [...listAt(legacy, ...path), ...all('KubeAdmissionControlConfig')];
  const lists = mapAt(
    plugins.find((plugin) => textAt(plugin, 'name') === 'PodSecurity'),
    'configuration',
    'exemptions',
  );

  return ['namespaces', 'runtimeClasses', 'usernames'].map((name) => ({
    component: 'kube-apiserver',
    title: `PodSecurity's \`exemptions.${name}\``,
    keys: textsAt(lists, name),
    paths: [path, ['configuration', 'exemptions', name]],
  }));
}
