/** Selects the release notes along the upgrade path that affect this cluster, based on each node's running state and config. */
import { upgradeNotes, type NodeTrait } from '../../catalog/changes.ts';
import { EXTENSIONS, shortName } from '../../catalog/extensions/extensions.ts';
import { isLoadedOnDemand, unlistedModules } from '../../catalog/extensions/modules.ts';
import { leavesFolderAt114, LONGHORN } from '../../catalog/features/longhorn.ts';
import { isContainer } from '../../catalog/platforms.ts';
import { isBeyondTables, isNewerThanCatalogue, recommendedRelease } from '../../catalog/versions.ts';
import { parseInstallerImage } from '../../images/urls.ts';
import { nodeIn, valueOf, type NodeFacts } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { featuresOf } from '../../spec/node-features.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig, type EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { compareVersions } from '../../catalog/version.ts';
import { patchedValues, patchesKey, patchesMention } from '../../spec/patched.ts';
import { enforcesSecureBoot } from '../../observe/facts/secure-boot.ts';

/** Returns each note once, with its affected nodes. `lastTalos` holds each node's final version. A new cluster inherits no data. */
export function upgradeNoteFindings(
  input: PlanInput,
  lastTalos: ReadonlyMap<string, string>,
  isNewCluster = false,
): readonly Finding[] {
  const { cluster, observation, rendered, images } = input;
  const byMessage = new Map<string, { readonly finding: Finding; readonly nodes: string[] }>();

  for (const node of cluster.nodes) {
    const facts = nodeIn(observation, node.name)?.facts;
    const runs = facts && valueOf(facts.talos);
    const end = lastTalos.get(node.name);
    if (facts === undefined || runs === undefined || end === undefined) continue;

    const config = effectiveConfig(configValues(rendered.get(node.name)?.config ?? '') ?? []);
    // An extension's notes apply only if the node has it both before and after the upgrade.
    const kept = images?.get(node.name)?.extensions?.map(shortName);
    const extensions = (valueOf(facts.extensions) ?? []).filter((name) => kept?.includes(name) !== false);
    const has = (subject: NodeTrait): boolean => SUBJECTS[subject]({ cluster, node, config, extensions, facts });

    for (const { version, severity, text, before } of upgradeNotes(runs, end, {
      extensions,
      hardware: node.hardware,
      has,
      isNewCluster,
    })) {
      const message = `Talos ${version}: ${text}`;
      const known = byMessage.get(message) ?? {
        finding: { severity, rule: 'talos-change', message, hint: before },
        nodes: [],
      };
      known.nodes.push(node.name);
      byMessage.set(message, known);
    }
  }

  return [...byMessage.values()].map(({ finding, nodes }) =>
    nodes.length === cluster.nodes.length
      ? finding
      : { ...finding, message: `${finding.message} (${nodes.join(', ')})` },
  );
}

/**
 * Reports a release that a node is about to get, and that is newer than all that Ichor knows of its minor. It may be a typing mistake, and
 * silence about it must not be taken for "no relevant changes".
 */
export function newerReleaseFindings({ cluster, observation }: PlanInput): readonly Finding[] {
  const runsAlready = (talos: string): boolean =>
    observation.nodes.some(({ reached, facts }) => reached.kind === 'secure' && valueOf(facts.talos) === talos);
  const versions = [...new Set(cluster.nodes.map(({ talos }) => talos))];

  return versions
    .filter((talos) => isBeyondTables(talos) && !runsAlready(talos))
    .flatMap((talos) => {
      const message = unknownReleaseText(talos);
      const hint =
        'Run `ichor outdated` to check that this release exists, and read its release notes. `ichor rehearse` does not verify that a version exists.';
      return message === undefined ? [] : { ...byRule('talos-without-notes'), message, hint };
    });
}

function unknownReleaseText(talos: string): string | undefined {
  if (isNewerThanCatalogue(talos)) return `this version of Ichor has no upgrade notes for Talos ${talos}`;
  const newest = recommendedRelease(talos);
  if (compareVersions(talos, newest) <= 0) return undefined;
  return `this version of Ichor does not know Talos ${talos}. The latest known patch release is ${newest}`;
}

interface Node {
  readonly cluster: Cluster;
  readonly node: NodeSpec;
  readonly config: EffectiveConfig;
  readonly extensions: readonly string[];
  readonly facts: NodeFacts;
}

type Test = (node: Node) => boolean;

function onPlanes(test: Test): Test {
  return (one) => one.node.role === 'controlplane' && test(one);
}

const SUBJECTS: Readonly<Record<NodeTrait, Test>> = {
  'etcd-of-talos': onPlanes(({ config }) => config.etcd.image === undefined),
  'etcd-from-mirror': onPlanes(
    ({ config: { etcd, registries } }) =>
      etcd.image === undefined &&
      registries.mirrors.some(({ registry }) => ['*', 'gcr.io', 'registry.k8s.io'].includes(registry)),
  ),
  'etcd-metrics-on-client-port': onPlanes(({ config }) => !config.etcd.args.includes('listen-metrics-urls')),
  'etcd-client-port-guarded': onPlanes(({ config }) => hasRuleFor(config, 2379) && !hasRuleFor(config, 2383)),
  'default-cipher-suites': onPlanes(({ config }) => !('tls-cipher-suites' in config.kubernetes.parts.apiServer.args)),
  'default-tls-version': onPlanes(({ config }) => !('tls-min-version' in config.kubernetes.parts.apiServer.args)),
  'default-time-server': ({ node, config }) =>
    !isContainer(node) && config.host.asksTimeServers && config.timeservers.length === 0,
  'default-ptrace-scope': ({ node, config: { host, kubernetes } }) =>
    (node.role === 'worker' || !kubernetes.taintsControlPlane) && !host.sysctls.includes('kernel.yama.ptrace_scope'),
  'dhcp-search-domains': ({ node, config: { host, links, defaultDhcp } }) =>
    !isContainer(node) && !host.hasSearchDomains && (links.length === 0 ? defaultDhcp : links.some(({ dhcp }) => dhcp)),
  // Talos' default name servers are IPv4. IPv6 name servers come from DHCPv6.
  'nameservers-of-one-family': ({ config: { nameservers, host } }) =>
    nameservers.length > 0 &&
    (nameservers.every((ip) => ip.includes(':')) || (host.hasDhcpV6 && !nameservers.some((ip) => ip.includes(':')))),
  'lax-talos-api': ({ config }) => config.host.hasLaxApi,
  'secured-volumes': ({ config }) => config.host.securedVolumes.length > 0,
  'encrypted-raw-volumes': ({ config }) => config.host.encrypted.some(({ kind }) => kind === 'RawVolumeConfig'),
  // Workload isolation is the default on new machines, but an upgraded node gets it only from a patch.
  'isolated-iscsi': ({ node, config, extensions }) =>
    extensions.includes('iscsi-tools') && config.host.isolatesWorkloads && patchesKey(node, 'workloadIsolation'),
  'longhorn-leaves-folder': ({ cluster, node }) =>
    featuresOf(cluster, node).some(({ definition, use }) => definition === LONGHORN && leavesFolderAt114(use)),
  flannel: onPlanes(({ config }) => config.kubernetes.cni.kind === 'flannel'),
  'unknown-cni': ({
    cluster: {
      network: { cni },
    },
  }) => cni.kind === 'custom' || (cni.kind === 'none' && !['cilium', 'calico'].includes(cni.install?.product ?? '')),
  'flex-volumes': ({
    cluster: {
      network: { cni },
    },
    node,
  }) =>
    (/calico|canal|tigera/i.test(JSON.stringify(cni)) &&
      !/"product":"calico"|"flexVolumePath"/.test(JSON.stringify(cni))) ||
    patchedValues(node).some(({ text }) => text.includes('/usr/libexec/kubernetes')),
  'stock-installer': ({ config }) => parseInstallerImage(config.installer ?? '').kind === 'vanilla',
  'modules-on-demand': ({ config, extensions }) =>
    EXTENSIONS.filter(({ name }) => extensions.includes(name))
      .flatMap((extension) => unlistedModules(extension, config.host.modules))
      .some(isLoadedOnDemand),
  'ipvs-without-modules': ({ cluster, config }) =>
    config.kubernetes.kubeProxy && !config.host.modules.includes('ip_vs') && cluster.nodes.some(patchesIpvs),
  'containerd-server-settings': ({ node }) => patchesMention(node, /^[ \t]*\[(metrics|grpc|ttrpc)\]/m),
  'tpm-data-volumes': ({ config }) =>
    config.host.encrypted.some(({ name, keys }) => keys.includes('tpm') && !['STATE', 'EPHEMERAL'].includes(name)),
  'read-only-volumes': ({ node }) =>
    patchedValues(node).some(({ keys, text }) => keys.slice(-2).join('.') === 'mount.readOnly' && text === 'true'),
  'selinux-enforcing': ({ facts }) => valueOf(facts.kernelArgs)?.commandLine.includes('enforcing=1') === true,
  'secure-boot': enforcesSecureBoot,
  'default-image-gc': ({ config }) =>
    !Object.keys(config.kubernetes.parts.kubelet.config).some((key) => /^imageGC(High|Low)Threshold/.test(key)),
  'trustd-key-usage': ({ node }) => node.role === 'worker' && patchesKey(node, 'trustdCheckExtKeyUsage'),
  azure: ({ node }) => node.platform === 'azure',
};

/** Only the configs of control planes hold kube-proxy's mode, but it runs on every node. */
function patchesIpvs({ patches }: NodeSpec): boolean {
  return patchedValues({ patches }).some(({ keys, text }) => text === 'ipvs' && keys.at(-1)?.endsWith('mode') === true);
}

function hasRuleFor({ firewall }: EffectiveConfig, port: number): boolean {
  return firewall.rules.some(
    ({ protocol, ports }) => protocol === 'tcp' && ports.some(([low, high]) => low <= port && port <= high),
  );
}
