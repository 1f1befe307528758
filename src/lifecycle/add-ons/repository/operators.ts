/** Finds an operator's chart in the same Flux Kustomization as an object of its kinds. Flux applies nothing of one that has an unknown kind. */
import { isFluxSync, specOf, type SyncBuild } from '../../../addons/git/deployment.ts';
import { nameOf } from '../../../addons/git/held-chart.ts';
import { isRemote } from '../../../addons/git/listed-paths.ts';
import { lastPathSegment } from '../../../addons/git/repository-charts.ts';
import { listField } from '../../../base/record.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { placeIn, syncText, talosManifestsOf, type Survey } from './survey.ts';

/** `word` is in the name of whatever else could install the same CRDs. */
type Operator = readonly [chart: string, group: string, word: string];

/** Only Helm could tell the CRDs of any other chart. */
const OPERATORS: readonly Operator[] = [
  ['cert-manager', 'cert-manager.io', 'cert-manager'],
  ['cloudnative-pg', 'postgresql.cnpg.io', 'cloudnative-pg'],
  ['external-secrets', 'external-secrets.io', 'external-secrets'],
  ['gateway-helm', 'gateway.envoyproxy.io', 'envoy'],
  ['grafana-operator', 'grafana.integreatly.org', 'grafana-operator'],
  ['keda', 'keda.sh', 'keda'],
  ['kube-prometheus-stack', 'monitoring.coreos.com', 'prometheus'],
  ['kyverno', 'kyverno.io', 'kyverno'],
  ['longhorn', 'longhorn.io', 'longhorn'],
  ['metallb', 'metallb.io', 'metallb'],
  ['rook-ceph', 'ceph.rook.io', 'rook'],
  ['sealed-secrets', 'bitnami.com', 'sealed-secrets'],
  ['tailscale-operator', 'tailscale.com', 'tailscale-operator'],
  ['traefik', 'traefik.io', 'traefik'],
  ['trust-manager', 'trust.cert-manager.io', 'trust-manager'],
  ['velero', 'velero.io', 'velero'],
  ['victoria-metrics-operator', 'operator.victoriametrics.com', 'victoria-metrics'],
  ['volsync', 'volsync.backube', 'volsync'],
];

/** A cluster that got the operator first works until it is rebuilt. The `subject` of a finding is the kind, as `group/version/Kind`. */
export function operatorFindings(survey: Survey): readonly Finding[] {
  return OPERATORS.flatMap((operator): readonly Finding[] => {
    const [chart, group] = operator;
    const releases = survey.inGit.charts.filter(({ source }) => lastPathSegment(source.chart) === chart);
    const [build, second] = survey.builds.filter(({ objects }) =>
      objects.some(({ file, fields }) => fields['kind'] === 'HelmRelease' && releases.some((one) => one.file === file)),
    );
    if (build === undefined || second !== undefined) return [];

    const object = build.objects.find(({ fields }) => String(fields['apiVersion']).startsWith(`${group}/`));
    if (object === undefined || mayDeleteObjects(build, survey) || mayGetCrdsElsewhere(operator, survey)) return [];

    const apiVersion = String(object.fields['apiVersion']);
    const kind = String(object.fields['kind']);

    return [
      {
        ...byRule('git-operator-with-objects'),
        subject: `${apiVersion}/${kind}`,
        message: `${syncText(build)} has both the ${kind} ${nameOf(object).name} and ${chart}, which brings its CRD. On a cluster without that CRD, Flux applies neither`,
        hint: `Move the objects of ${group} into a Kustomization of their own, with \`dependsOn\` on that of ${chart}.`,
        where: placeIn(survey, object.file, apiVersion),
      },
    ];
  });
}

/** The reader applies no patch to an operator's objects. */
function mayDeleteObjects({ way, files }: SyncBuild, survey: Survey): boolean {
  const texts = [JSON.stringify(way.at(-1) ?? {}), ...files.map((file) => survey.files.get(file) ?? '')];
  return texts.some((text) => text.includes('$patch: delete'));
}

/** Any sign will do: in the cluster file, in the owner's bootstrap files, or in a source that Ichor does not read. */
function mayGetCrdsElsewhere([, group, word]: Operator, survey: Survey): boolean {
  const { cluster, files, inGit, builds, syncs, kustomizations } = survey;
  const otherSyncs = builds.flatMap(({ objects }) => objects.filter((one) => isFluxSync(one) && !syncs.includes(one)));
  const signs = [
    JSON.stringify([cluster.bootstrap?.crds, cluster.bootstrap?.releases, cluster.features.map(({ name }) => name)]),
    ...talosManifestsOf(cluster),
    ...otherSyncs.map((one) => JSON.stringify([nameOf(one).name, specOf(one)['sourceRef']])),
    ...kustomizations.flatMap(({ fields }) => listField(fields, 'resources').map(String).filter(isRemote)),
    ...inGit.charts.map(({ source }) => source.chart).filter((chart) => chart.includes('crd')),
    ...[...files].flatMap(([file, text]) => (/bootstrap|helmfile/.test(file) ? text : [])),
  ];
  const isDefinition = (text: string): boolean => text.includes('CustomResourceDefinition') && text.includes(group);

  return signs.some((text) => text.includes(word)) || [...inGit.deployed.values()].some(isDefinition);
}
