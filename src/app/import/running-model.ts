/**
 * Describes a running cluster in memory, for the commands that only read. It has the keys that an import would write, but no patches and no
 * secrets: the nodes' own configs stand in for rendered ones.
 */
import { IchorError, messageOf } from '../../base/errors.ts';
import { wantedImages } from '../../images/node-image.ts';
import { clusterNameIn } from '../../spec/import/cluster-keys.ts';
import { clusterNameOf } from '../../spec/import/cluster-name.ts';
import { effectiveConfigOf, versionsOf } from '../../spec/import/config-keys.ts';
import type { DraftNode, SpecDraft } from '../../spec/import/draft.ts';
import { hasAddedPort } from '../../spec/import/endpoint-key.ts';
import { factorOutSharedValues } from '../../spec/import/factored.ts';
import { draftFromConfigs, FALLBACK_VERSIONS } from '../../spec/import/from-configs.ts';
import type { MachineConfig } from '../../spec/import/machine-configs.ts';
import { machineImage } from '../../spec/import/machine-image.ts';
import { freeNodeName, nodeNameOf } from '../../spec/import/node-name.ts';
import { specText } from '../../spec/import/write-spec.ts';
import { parseIp } from '../../spec/ip.ts';
import { loadCluster } from '../../spec/load.ts';
import type { Cluster, RunningSource } from '../../spec/model.ts';
import { normalizeConfigFormat } from './config-format.ts';
import { importedImageKeys } from './image-keys.ts';
import type { ListedNode } from './list-nodes.ts';
import { toConfigsInput, type Survey } from './read-cluster.ts';

/** What messages call the cluster file and the secrets bundle, which have no path here. */
const SOURCE = 'the cluster';

interface NamedDraft {
  readonly draft: SpecDraft;
  readonly configs: ReadonlyMap<string, MachineConfig>;
}

/** A silent node that the cluster lists is part of the model, so that the rules report it. */
export async function modelOf(
  survey: Survey,
  { flags, unread, isReader }: Omit<RunningSource, 'configOf'>,
): Promise<Cluster> {
  const { configs, schematics = new Map() } = toConfigsInput(survey.nodes, []);
  const silent = survey.silent.filter(({ role }) => role !== undefined);
  const gaps = [
    ...unread,
    ...survey.unread.map(({ place, why }) => `the nodes that only ${place} knows: ${why}`),
    ...survey.silent.flatMap(({ role, name, why }) =>
      role === undefined ? `${name}, which only the talosconfig lists: ${why}` : [],
    ),
  ];
  const imageOf = (config: MachineConfig) =>
    importedImageKeys(machineImage(config, versionsOf(config).talos ?? FALLBACK_VERSIONS.talos), schematics);
  const whole = async () =>
    load(draftFromConfigs(configs.map(normalizeConfigFormat), { secrets: 'none', source: SOURCE, imageOf }), silent);
  const bare = () => load(bareDraft(configs), silent);
  const { cluster, named } = isReader
    ? await bare()
    : await whole().catch((reason: unknown) => {
        gaps.push(`the nodes' links and images, which cannot be imported: ${messageOf(reason)}`);
        return bare();
      });
  const textOf = (name: string): string | undefined =>
    isReader ? undefined : survey.nodes.find(({ config }) => config.address === named.get(name)?.address)?.text;

  // No subnet is searched: nothing would tell which machine there is a silent node.
  const { subnet: _, ...network } = cluster.network;
  return { ...cluster, network, secrets: SOURCE, running: { flags, isReader, unread: gaps, configOf: textOf } };
}

async function load({ draft, configs }: NamedDraft, silent: readonly ListedNode[]) {
  const plane = [...configs.values()].find(({ role }) => role === 'controlplane');
  const url = (plane && effectiveConfigOf(plane).kubernetes.endpoint) ?? '';
  const nodes = [...draft.nodes];

  // Containers and machines are never mixed.
  const platform = nodes.every(({ values }) => values['platform'] === 'container') ? 'container' : undefined;
  for (const one of silent) nodes.push(bareNode(one, nodes, platform));

  // An import corrects a missing port, which is a fault to report here.
  const values = hasAddedPort(url, draft.values['endpoint']) ? { ...draft.values, endpoint: url } : draft.values;
  const text = specText(factorOutSharedValues({ ...draft, values, nodes }));
  const { cluster, findings } = await loadCluster({
    path: SOURCE,
    readFile: (path) => (path === SOURCE ? text : undefined),
  });
  if (cluster === undefined)
    throw new IchorError(
      'invalid-input',
      findings.find(({ severity }) => severity === 'error')?.message ?? 'it is invalid',
    );

  if (cluster.endpoint.host.includes('/')) throw new IchorError('invalid-input', 'the endpoint is not a plain URL');

  // Fails now, and not during the examination, for an image that cannot be planned.
  wantedImages(cluster);
  return { cluster, named: configs };
}

function bareNode(
  { name, role = 'worker', addresses }: ListedNode,
  others: readonly DraftNode[],
  platform?: string,
): DraftNode {
  const ips = addresses.filter((ip) => parseIp(ip) !== undefined);
  const [ip] = [...ips.filter((one) => !one.includes(':')), ...ips];

  return {
    name: freeNodeName(nodeNameOf(name, role), (one) => others.some((other) => other.name === one)),
    role,
    values: {
      address: ip === undefined ? 'unmanaged' : { unmanaged: ip },
      hostname: 'unmanaged',
      ...(platform === 'container' && { platform }),
    },
    sharedPatches: [],
    patches: [],
  };
}

/** Only names, roles, addresses and versions. */
function bareDraft(all: readonly MachineConfig[]): NamedDraft {
  const nodes: DraftNode[] = [];
  const configs = new Map<string, MachineConfig>();

  for (const config of all) {
    const { file: name, role, address = '', facts } = config;
    const node = bareNode({ name, role, addresses: [address] }, nodes, facts?.platform);
    nodes.push(node);
    configs.set(node.name, config);
  }

  const plane = all.find(({ role }) => role === 'controlplane');
  if (plane === undefined) throw new IchorError('unreachable', 'no control plane is reachable');

  const release = (key: 'talos' | 'kubernetes'): string =>
    /^v\d+\.\d+\.\d+/.exec(versionsOf(plane)[key] ?? '')?.[0] ?? FALLBACK_VERSIONS[key];
  const talos = release('talos');
  const kubernetes = release('kubernetes');
  const { endpoint: url = '' } = effectiveConfigOf(plane).kubernetes;
  const endpoint = {
    url: URL.canParse(url) ? `https://${new URL(url).host}` : url,
    outside: 'a load balancer or DNS name',
  };
  const values = { ichor: 1, name: clusterNameOf(clusterNameIn(plane)), endpoint, talos, kubernetes, secrets: 'none' };

  return { draft: { header: [], values, nodes, patches: [], comments: {} }, configs };
}
