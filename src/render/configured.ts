/**
 * Renders machine configs without secrets. Rules, checks and commands use them to get a setting's effective value, wherever it was set. Each
 * node's config is cached per cluster.
 */
import { IchorError } from '../base/errors.ts';
import { isBeyondTables } from '../catalog/versions.ts';
import { clusterDnsOf, type ClusterDns } from '../spec/cluster-dns.ts';
import type { Finding } from '../spec/finding.ts';
import { patchThatSets } from '../spec/lint/overridden-keys.ts';
import { CNI_VALUE } from '../spec/lint/patchable-keys.ts';
import { lintConfigs, lintEachNode } from '../spec/lint/registry.ts';
import { loadCluster, type LoadOptions, type LoadResult } from '../spec/load.ts';
import { controlPlanes, type Cluster, type NodeSpec } from '../spec/model.ts';
import { samplesFor } from '../spec/node-features.ts';
import { featuresToExamine, rememberTexts } from '../spec/patch-texts.ts';
import { configValues } from '../talos/config-values.ts';
import { effectiveConfig, type EffectiveConfig } from '../talos/effective/effective-config.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { traceToFeatures, type TracedValue } from './feature-values.ts';
import { createRenderer, type Renderer } from './renderer.ts';
import { representatives } from './representatives.ts';
import type { NodeImage } from './settings/hardware.ts';
import { newerThanIchor } from './verify.ts';
import { loadFindingsOf, rememberLoadFindings } from '../spec/load-findings.ts';

/** Like `loadCluster`, but adds the findings about the rendered configs. */
export function loadConfigured(options: LoadOptions): Promise<LoadResult> {
  return loadWithTexts(options, new Map());
}

/** Like `loadConfigured`, with the values of the variables that the rules may examine. */
export async function loadWithTexts(options: LoadOptions, texts: ReadonlyMap<string, string>): Promise<LoadResult> {
  const loaded = await loadCluster(options);
  const { understood } = loaded;
  if (understood === undefined) return loaded;

  rememberTexts(understood, texts);
  rememberLoadFindings(understood, loaded.findings);

  return { ...loaded, findings: loaded.framed([...loaded.findings, ...configFindings(understood)]) };
}

export function configFindings(cluster: Cluster): readonly Finding[] {
  return lintConfigs(cluster, configsOf(cluster));
}

/** All lint findings of the cluster's file, node by node. */
export function fileFindings(cluster: Cluster): readonly Finding[] {
  if (cluster.running !== undefined) return [];
  const cache = renderCacheFor(cluster);
  cache.findings ??= lintEachNode(cache.written, configsOf(cache.written));
  return cache.findings;
}

/** Like `fileFindings`, with those about the file's syntax and layers. */
export function allFileFindings(cluster: Cluster): readonly Finding[] {
  const linted = fileFindings(cluster);
  const rules = new Set(linted.map(({ rule }) => rule));

  return [...loadFindingsOf(renderCacheFor(cluster).written).filter(({ rule }) => !rules.has(rule)), ...linted];
}

/** The settings of a node's rendered config that only its own Talos can judge, since that is newer than Ichor's tables. */
export function newerSettingFindings(cluster: Cluster, node: NodeSpec, config: string): readonly Finding[] {
  if (!isBeyondTables(node.talos) || configOf(cluster, node) === undefined) return [];
  const { written } = renderCacheFor(cluster);
  const input = { cluster: written, node, bundle: NO_SECRETS, features: samplesFor(written), image: plainImage(node) };
  return newerThanIchor(input, config);
}

function configsOf(cluster: Cluster): ReadonlyMap<string, EffectiveConfig> {
  const configs = new Map<string, EffectiveConfig>();
  for (const node of cluster.nodes) {
    const config = configOf(cluster, node);
    if (config !== undefined) configs.set(node.name, config);
  }
  return configs;
}

/** Returns the node's effective config, or undefined if it cannot be rendered. `verifyNode` reports the cause and its position. */
export function configOf(cluster: Cluster, node: NodeSpec): EffectiveConfig | undefined {
  const { renderer, configs } = renderCacheFor(cluster);
  if (!configs.has(node.name))
    configs.set(node.name, cluster.running === undefined ? tryRender(renderer, node) : runningConfigOf(cluster, node));
  return configs.get(node.name);
}

/** The node's effective config as it would be without the pin of its address. */
export function unpinnedConfigOf(cluster: Cluster, node: NodeSpec): EffectiveConfig | undefined {
  const config = configOf(cluster, node);
  if (config === undefined || cluster.running !== undefined) return config;

  const { pin } = renderCacheFor(cluster).renderer.render(node, plainImage(node));
  const { kubelet = config.nodeSubnets, etcd = config.etcdSubnets } = pin?.replaced ?? {};

  return { ...config, nodeSubnets: kubelet, etcdSubnets: etcd };
}

/** The values of the node's config, each with the feature that set it. Empty if the config cannot be rendered. */
export function tracedValues(cluster: Cluster, node: NodeSpec): readonly TracedValue[] {
  const { written } = renderCacheFor(cluster);
  const input = { cluster: written, node, bundle: NO_SECRETS, features: samplesFor(written), image: plainImage(node) };

  try {
    return traceToFeatures(input);
  } catch (reason) {
    if (reason instanceof IchorError) return [];
    throw reason;
  }
}

/** Says who has left the CNI to the user, as a clause: the cluster file, or the patch that did. */
export function whoTurnsCniOff(cluster: Cluster): string {
  const [plane] = controlPlanes(cluster);
  const where = plane && patchThatSets(plane, configOf(cluster, plane), CNI_VALUE);

  return where === undefined ? 'the file says `cni: none`' : `a patch (${where.file}:${where.line}) turns the CNI off`;
}

export function configuredDns(cluster: Cluster): ClusterDns {
  const configs = (nodes: readonly NodeSpec[]) => nodes.flatMap((node) => configOf(cluster, node)?.kubernetes ?? []);
  return clusterDnsOf(configs(controlPlanes(cluster).slice(0, 1))[0], configs(representatives(cluster.nodes)));
}

/** Returns the cluster with the network settings of a control plane's rendered config, so that patches override `network` in the cluster file. */
export function withEffectiveNetwork(cluster: Cluster): Cluster {
  const [plane] = controlPlanes(cluster);
  const config = plane === undefined ? undefined : configOf(cluster, plane);
  if (config === undefined) return cluster;

  const { cni, kubeProxy, pods, services } = config.kubernetes;
  const vip = config.vips.find((ip) => ip === cluster.endpoint.host) ?? cluster.network.vip ?? config.vips[0];

  // The CNI that Ichor installs does not appear in the machine config.
  const own = cluster.network.cni.kind === 'none' && cni.kind === 'none' ? cluster.network.cni : cni;
  const network = { ...cluster.network, cni: own, kubeProxy, pods, services, ...(vip !== undefined && { vip }) };
  const lacksForwarding =
    cluster.network.cni.kind === 'none' &&
    cluster.network.cni.install?.product === 'cilium' &&
    !config.kubernetes.forwardsDnsToHost &&
    representatives(cluster.nodes).every((node) => configOf(cluster, node)?.kubernetes.forwardsDnsToHost === false);
  const configured = { ...cluster, network: lacksForwarding ? { ...network, forwardsDnsToHost: false } : network };
  renderCaches.set(configured, renderCacheFor(cluster));

  return configured;
}

interface RenderCache {
  /** The cluster as the file states it, before `withEffectiveNetwork`. */
  readonly written: Cluster;
  findings?: readonly Finding[];
  readonly renderer: Renderer;
  readonly configs: Map<string, EffectiveConfig | undefined>;
}

const renderCaches = new WeakMap<Cluster, RenderCache>();

function renderCacheFor(cluster: Cluster): RenderCache {
  const before = renderCaches.get(cluster);
  if (before !== undefined) return before;
  const renderer = createRenderer({ cluster, bundle: NO_SECRETS, features: featuresToExamine(cluster) });
  const work = { written: cluster, renderer, configs: new Map<string, EffectiveConfig | undefined>() };
  renderCaches.set(cluster, work);
  return work;
}

function runningConfigOf({ running }: Cluster, { name }: NodeSpec): EffectiveConfig | undefined {
  const text = running?.configOf(name);
  return text === undefined ? undefined : effectiveConfig(configValues(text) ?? []);
}

function tryRender(renderer: Renderer, node: NodeSpec): EffectiveConfig | undefined {
  try {
    return renderer.render(node, plainImage(node)).effective;
  } catch {
    return undefined;
  }
}

function plainImage({ image, talos }: NodeSpec): NodeImage {
  return { installer: image.installer ?? `ghcr.io/siderolabs/installer:${talos}`, modules: [], sysctls: {} };
}

const DUMMY_SECRET = Buffer.from('-').toString('base64');
const DUMMY_KEY_PAIR = { crt: DUMMY_SECRET, key: DUMMY_SECRET };
export const NO_SECRETS: SecretsBundle = {
  cluster: { id: DUMMY_SECRET, secret: DUMMY_SECRET },
  secrets: { bootstraptoken: '-', secretboxencryptionsecret: DUMMY_SECRET },
  trustdinfo: { token: '-' },
  certs: {
    etcd: DUMMY_KEY_PAIR,
    k8s: DUMMY_KEY_PAIR,
    k8saggregator: DUMMY_KEY_PAIR,
    k8sserviceaccount: { key: DUMMY_SECRET },
    os: DUMMY_KEY_PAIR,
  },
};

/** The name servers in the machine config of the first control plane. Those from DHCP are not among them. */
export function nameServersOf(cluster: Cluster): readonly string[] {
  const [plane] = controlPlanes(cluster);

  return (plane && configOf(cluster, plane))?.nameservers ?? [];
}
