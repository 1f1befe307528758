/** Finds the host ports that Cilium does not serve. Their pods are Ready all the same, so nothing else shows the cause. */
import { nameOf, type GitDocument } from '../../../addons/git/held-chart.ts';
import { chartsOfCluster, lastPathSegment } from '../../../addons/git/repository-charts.ts';
import { merge } from '../../../base/merge.ts';
import { fieldsOf, isRecord, type Fields } from '../../../base/record.ts';
import { CONTROL_PLANE_TAINT } from '../../../catalog/features/in-cluster.ts';
import { configOf } from '../../../render/configured.ts';
import { cniRelease, cniWants, isInGit, namedCniProduct } from '../../../spec/bootstrap/roles.ts';
import { addressesOutsideNodePorts, hostPortServer, nodePortRanges } from '../../../spec/cilium-host-ports.ts';
import type { Finding } from '../../../spec/finding.ts';
import { controlPlanes, wantedIp, type Cluster } from '../../../spec/model.ts';
import { takesWorkloads } from '../../../spec/node-features.ts';
import { placeIn, type Survey } from './survey.ts';

/** A workload, or a chart by its values. */
interface PortUser {
  readonly what: string;
  readonly file: string;
  readonly fields: Fields;
}

interface Cilium {
  readonly values: Fields;
  /** Where its values are written. */
  readonly place: string;
}

type Problem = Pick<Finding, 'severity' | 'message'> & { readonly hint: string };

const WORKLOADS = new Set(['DaemonSet', 'Deployment', 'StatefulSet', 'ReplicaSet', 'Pod', 'Job', 'CronJob']);

/** Clients outside the cluster ask for these. Other ports, such as that of a registry mirror, often serve only their own node. */
const WEB_PORTS = new Set(['80', '443', '']);

export function hostPortFindings(survey: Survey): readonly Finding[] {
  const cilium = ciliumOf(survey);
  if (cilium === undefined) return [];

  return usersOf(survey).flatMap((user) => {
    const all = [...new Set(hostPortsIn(user.fields))];
    const problem = all.length === 0 ? undefined : problemOf(user, cilium, survey.cluster);
    const ports = problem?.severity === 'notice' ? all.filter((port) => WEB_PORTS.has(port)) : all;
    if (problem === undefined || ports.length === 0) return [];

    const numbers = ports.filter((port) => port !== '').join(' and ');
    const subject =
      ports.length === 1 && numbers !== ''
        ? `host port ${numbers} of ${user.what} does`
        : `${numbers === '' ? 'the host ports' : `host ports ${numbers}`} of ${user.what} do`;
    const where = placeIn(survey, user.file, 'hostPort');

    return { ...problem, rule: 'git-host-port', message: `${subject} not answer${problem.message}`, where };
  });
}

/** `message` continues "the host ports do not answer". */
function problemOf({ fields }: PortUser, { values, place }: Cilium, cluster: Cluster): Problem | undefined {
  const server = hostPortServer(values);
  if (server === undefined)
    return {
      severity: 'warning',
      message: ': Cilium serves host ports only if it replaces kube-proxy, or through the portmap plugin',
      hint: `Add \`cni: { chainingMode: portmap }\` to ${place}. When its agents have restarted, restart these pods.`,
    };

  // A port with its own address is served there.
  if (server === 'portmap' || /"hostIP":"(?!0\.0\.0\.0"|::"|")/.test(JSON.stringify(fields))) return undefined;

  const addresses = cluster.nodes.flatMap((node) => wantedIp(node) ?? []);
  const vips = mayRunOnControlPlanes(fields, cluster) ? vipsOf(cluster) : [];
  const hint = `Add ${cluster.network.subnet ?? "the nodes' subnet"} to the list \`nodePort.addresses\` in ${place}.`;
  if (nodePortRanges(values).length === 0)
    return vips[0] === undefined
      ? undefined
      : {
          severity: 'notice',
          message: ` at the VIP ${vips[0]}: Cilium serves host ports only at each node's own address`,
          hint,
        };

  const outside = addressesOutsideNodePorts(values, [...vips, ...addresses]);
  if (outside.length === 0) return undefined;

  const message = ` at ${outside.slice(0, 3).join(', ')}${outside.length > 3 ? ', …' : ''}: Cilium serves host ports only within \`nodePort.addresses\``;
  // The ranges may be those of another link.
  return { severity: 'notice', message, hint };
}

/** What Git says wins, since the GitOps tool takes Cilium over. Undefined for another CNI, or if the values are not known. */
function ciliumOf({ cluster, inGit }: Survey): Cilium | undefined {
  const product = namedCniProduct(cluster);
  if (cluster.network.cni.kind !== 'none' || (product ?? 'cilium') !== 'cilium') return undefined;

  const [held, other] = chartsOfCluster(
    inGit.charts.filter(({ source }) => lastPathSegment(source.chart) === 'cilium'),
  );
  if (held !== undefined) {
    const { kubeProxyReplacement, nodePort, cni } = held.source.values;
    const isOpen = /\$\{|\{\{/.test(JSON.stringify([kubeProxyReplacement, nodePort, cni]));
    const isKnown = other === undefined && held.unknown.length === 0 && held.unreadable === undefined && !isOpen;
    return isKnown ? { values: held.source.values, place: `Cilium's values in ${held.file}` } : undefined;
  }

  const wants = cniWants(cluster.network.cni);
  const release = cniRelease(cluster);
  if (wants?.product === 'cilium')
    return {
      values: merge({ kubeProxyReplacement: !cluster.network.kubeProxy }, wants.values ?? {}),
      place: '`network.cni.cilium.values`',
    };

  const own = wants?.chart === undefined ? release && !isInGit(release) && release : wants;
  return product === 'cilium' && own ? { values: own.values ?? {}, place: "Cilium's values" } : undefined;
}

function usersOf({ builds, inGit }: Survey): readonly PortUser[] {
  const built = new Set(builds.flatMap(({ files }) => files));
  const objects = builds
    .flatMap((build) => build.objects)
    .filter(({ fields }) => WORKLOADS.has(String(fields['kind'])));

  // A patch is among the objects, under the name of its target.
  const onHost = new Set(objects.filter(({ fields }) => usesHostNetwork(fields)).map(titleOf));
  const charts = inGit.charts.filter(
    ({ file, source }) =>
      built.has(file) && lastPathSegment(source.chart) !== 'cilium' && !usesHostNetwork(source.values),
  );

  return [
    ...objects.filter((one) => !onHost.has(titleOf(one))).map((one) => ({ ...one, what: titleOf(one) })),
    ...charts.map(({ file, source }) => ({ what: `the release ${source.release}`, file, fields: source.values })),
  ];
}

function titleOf(object: GitDocument): string {
  return `the ${String(object.fields['kind'])} ${nameOf(object).name}`;
}

/** A chart may only switch its host ports on, which gives an empty text. */
function hostPortsIn(value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.flatMap(hostPortsIn);
  if (!isRecord(value) || value['enabled'] === false) return [];

  return Object.entries(value).flatMap(([key, inner]) => {
    if (key === 'useHostPort' && inner === true) return '';
    if (key !== 'hostPort') return hostPortsIn(inner);
    if (fieldsOf(inner)['enabled'] === true) return '';
    return /^[1-9]\d*$/.test(String(inner)) ? String(inner) : [];
  });
}

/** Such a pod listens on the node by itself. */
function usesHostNetwork(fields: Fields): boolean {
  return /"hostNetwork":(?:true|\{"enabled":true)/.test(JSON.stringify(fields));
}

function mayRunOnControlPlanes(fields: Fields, cluster: Cluster): boolean {
  const text = JSON.stringify(fields);
  const tolerates = text.includes(CONTROL_PLANE_TAINT) || text.includes('{"operator":"Exists"');
  return tolerates || controlPlanes(cluster).some((node) => takesWorkloads(cluster, node));
}

function vipsOf(cluster: Cluster): readonly string[] {
  return [...new Set(controlPlanes(cluster).flatMap((node) => configOf(cluster, node)?.vips ?? []))];
}
