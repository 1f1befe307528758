/** Reads a running CNI as the value of `network.cni`. */
import { merge } from '../../../base/merge.ts';
import type { Fields } from '../../../base/record.ts';
import { ownerOf } from '../../../kubernetes/addons/owner.ts';
import { listInAnyVersion } from '../../../kubernetes/installations.ts';
import { CALICO_INSTALLATIONS } from '../../../kubernetes/kinds/calico.ts';
import { parseWorkload } from '../../../kubernetes/kinds/workloads.ts';
import type { LiveObject } from '../../../kubernetes/port.ts';
import { valuesNeedingCrds } from '../../../spec/lint/cilium-values.ts';
import { textAt, valueAt } from '../../../talos/effective/accessors.ts';
import { crdSourcesFor } from '../chain/charts.ts';
import { valuesFromObjects } from './cilium-config.ts';
import { publicValues, withoutValues } from './public-values.ts';
import { imageVersion, readData, type AddonReading } from './reading.ts';
import { mirrorKeys, noteRenamedRelease, readRunningChart } from './running-chart.ts';

interface Agent {
  readonly product: string;
  readonly workload: LiveObject;
}

export function readCni(reading: AddonReading, agent: Agent): Promise<Fields | undefined> {
  if (agent.product === 'cilium') return readCilium(reading, agent);
  return agent.product === 'calico' ? readCalico(reading, agent) : readOtherChart(reading, agent);
}

async function readCilium(reading: AddonReading, { workload }: Agent): Promise<Fields> {
  const { note, kubernetes } = reading;
  const chart = await readRunningChart(reading, workload, 'cilium');
  const isWhole = chart?.unknown.length === 0 && (chart.secrets?.names.length ?? 0) === 0;
  const derived = isWhole ? {} : await derivedValues(reading, workload);
  const read = merge(
    publicValues(reading, derived, { names: [], texts: chart?.secrets?.texts ?? [] }) ?? {},
    publicValues(reading, chart?.values ?? {}, chart?.secrets) ?? {},
  );

  // Keep these values if Ichor owns the release, or the next `apply` would remove them.
  const needing = chart?.isInstalledByIchor === true ? [] : valuesNeedingCrds(read, kubernetes.manifests);
  // The proposed chain brings the CRDs of a chart that the GitOps tool deploys.
  const provided = crdSourcesFor([read], reading.charts).flatMap(({ keys }) => keys);
  const blocking = needing.filter((name) => !provided.includes(name));
  const [values] = withoutValues(read, (name) => blocking.includes(name));

  if (blocking.length > 0)
    note(
      'lost',
      blocking.join(', '),
      'these values need CRDs that a new cluster lacks, so a rebuild would get no pod network. Add them back together with `bootstrap.crds`',
    );

  if (
    valueAt(values, 'encryption', 'enabled') === true &&
    (textAt(values, 'encryption', 'type') ?? 'ipsec') === 'ipsec'
  )
    note(
      'check',
      'IPsec',
      'after a rebuild, Cilium needs the Secret with the IPsec keys. List that Secret under `keep.secrets`',
      'Kubernetes',
    );

  noteRenamedRelease(reading, workload, chart?.release ?? 'cilium', 'kube-system/cilium');
  await noteOwnObjects(reading, 'cilium.io', [
    'ciliumloadbalancerippools',
    'ciliuml2announcementpolicies',
    'ciliumbgpclusterconfigs',
    'ciliumpodippools',
    'ciliumnodeconfigs',
  ]);

  return {
    cilium: {
      version: chart?.version ?? versionOrNote(reading, workload),
      ...mirrorKeys(chart?.location, 'https://helm.cilium.io'),
      values: merge(chartDefaults(reading, values), values),
    },
  };
}

async function derivedValues(reading: AddonReading, agent: LiveObject): Promise<Fields> {
  reading.note(
    'check',
    "Cilium's values",
    'some values could not be read, so the main network settings come from the ConfigMap cilium-config. Set `values` to your own values file',
  );
  const deployments = (await reading.list('apps', 'deployments')).filter(
    ({ metadata }) => metadata.namespace === agent.metadata.namespace,
  );

  return valuesFromObjects(
    await readData(reading, 'configmaps', agent, 'cilium-config'),
    parseWorkload(agent),
    deployments.map(({ metadata }) => metadata.name),
  );
}

/** The chart's defaults that Ichor would override. They are written out, so that adopting the release keeps the pods' addresses and routing. */
function chartDefaults({ kubernetes }: AddonReading, values: Fields): Fields {
  return {
    ipam: { mode: 'cluster-pool' },
    ...(kubernetes.pods.some((range) => range.includes(':')) && { ipv6: { enabled: false } }),
    ...(!kubernetes.kubeProxy &&
      valueAt(values, 'bpf', 'masquerade') === true && { bpf: { hostLegacyRouting: false } }),
    ...(textAt(values, 'k8sServiceHostRef', 'name') && { k8sServiceHost: '' }),
  };
}

async function readCalico(reading: AddonReading, { workload }: Agent): Promise<Fields> {
  const installation = (await listInAnyVersion(reading.list, CALICO_INSTALLATIONS)).find(
    ({ metadata }) => metadata.name === 'default',
  );

  if (installation === undefined)
    reading.note(
      'changed',
      'Calico',
      "it runs without its operator. A rebuild installs it with the operator and Ichor's settings",
    );

  await noteOwnObjects(reading, 'crd.projectcalico.org', ['felixconfigurations', 'bgpconfigurations', 'bgppeers']);
  const version = installation?.status.calicoVersion?.replace(/^v/, '') ?? versionOrNote(reading, workload);
  return { calico: { version, values: publicValues(reading, installation?.spec ?? {}) } };
}

const REPOSITORIES: Readonly<Record<string, string>> = {
  flannel: 'https://flannel-io.github.io/flannel',
  antrea: 'https://charts.antrea.io',
  'kube-ovn': 'https://kubeovn.github.io/kube-ovn',
};

async function readOtherChart(reading: AddonReading, { product, workload }: Agent): Promise<Fields | undefined> {
  const chart = await readRunningChart(reading, workload, product);
  const { chart: name, repository } = chart?.location ?? { chart: product, repository: REPOSITORIES[product] };
  if (chart?.version === undefined || (chart.location ?? repository) === undefined) {
    reading.note(
      'lost',
      product,
      'the cluster does not record where this CNI was installed from. Set `manifests` or `chart`; otherwise a rebuild has no pod network',
    );
    return undefined;
  }

  // The release goes into kube-system, because Pod Security would refuse a CNI's pods in a new namespace.
  noteRenamedRelease(reading, workload, chart.release, `kube-system/${product}`);
  return {
    chart: { name, repository, version: chart.version, values: publicValues(reading, chart.values, chart.secrets) },
  };
}

function versionOrNote({ note }: AddonReading, workload: LiveObject): string | undefined {
  const version = imageVersion(workload);
  if (version === undefined) note('lost', 'the version', 'the image tag has no version. Set `version`');
  return version;
}

/** Reports CNI settings that are stored as separate Kubernetes objects, unless GitOps deploys them. */
async function noteOwnObjects({ list, note }: AddonReading, group: string, plurals: readonly string[]): Promise<void> {
  const names = (await Promise.all(plurals.map((plural) => list(group, plural))))
    .flat()
    .filter((object) => !['flux', 'argocd', 'talos'].includes(ownerOf(object).kind))
    .map(({ kind, metadata }) => `${kind} ${metadata.name}`);
  if (names.length > 0)
    note('lost', names.join(', '), 'the cluster file has no key for these objects. Keep them in Git', 'Kubernetes');
}
