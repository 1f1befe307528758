/** The registry of lint rules, in order. A rule runs only if it is in one of the two lists. */
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import { invalidAcceptances, markAccepted } from '../accept.ts';
import type { Finding } from '../finding.ts';
import { isAboutSample } from '../variable-samples.ts';
import type { Cluster } from '../model.ts';
import { createPatchReader } from '../patch-facts.ts';
import { addonValuesRule } from './addon-values.ts';
import { addressConfigRules, addressRules } from './addresses.ts';
import { boardRule } from './boards.ts';
import { vlanSelectorRule } from './vlan-selector.ts';
import { bondRule } from './bonds.ts';
import { bootRules } from './boot.ts';
import { certNameRule } from './cert-names.ts';
import { cniRule } from './cni.ts';
import { controlPlaneRules } from './control-plane.ts';
import { diskKeyRules } from './disk-keys.ts';
import { endpointConfigRules, endpointRules } from './endpoint.ts';
import { featureConfigRules, featureRules } from './features.ts';
import { hostnameRule } from './hostname.ts';
import { imageRules, imageConfigRules } from './image.ts';
import { inlineManifestRule } from './inline-manifests.ts';
import { installConfigRules, installRules } from './install.ts';
import { installerRules } from './installer.ts';
import { familyRules } from './families.ts';
import { encryptedTrimRule } from './encrypted-trim.ts';
import { firewallRules } from './firewall.ts';
import { gatewayRules } from './gateway.ts';
import { gitOpsRules } from './gitops.ts';
import { gitOpsClusterRule } from './gitops-cluster.ts';
import { ipv6Rule } from './ipv6.ts';
import { kernelArgumentRules } from './kernel-arguments.ts';
import { kubeVipConfigRules, kubeVipRules } from './kube-vip.ts';
import { kubeletFormRule } from './kubelet-form.ts';
import { kubernetesImageRule } from './kubernetes-images.ts';
import { essentialPartRules } from './essential-parts.ts';
import { kubernetesComponentRules } from './kubernetes-components.ts';
import { kubeSpanRule } from './kubespan.ts';
import { machineFileRules } from './machine-files.ts';
import { metaRule } from './meta.ts';
import { networkRules } from './network.ts';
import { noEffectRule } from './no-effect.ts';
import { noWorkersRule } from './no-workers.ts';
import { nodeProxyRule } from './node-proxy.ts';
import { overriddenKeysRule } from './overridden-keys.ts';
import { notActedOnRule } from './not-acted-on.ts';
import { etcdArgumentRule, evictionRule, patchRules, unfilledRule } from './patches.ts';
import { powerRule } from './power.ts';
import { placeholderRule } from './placeholders.ts';
import { rangeRules } from './ranges.ts';
import { referenceRules } from './references.ts';
import { registryRules } from './registries.ts';
import { registrationRules } from './registration.ts';
import type { ConfigRule, ConfiguredCluster, LintRule, LintedCluster } from './rule.ts';
import { secretRules } from './secrets.ts';
import { sharedIdentityRule } from './shared-identity.ts';
import { secondAddressRule } from './second-address.ts';
import { tailnetAddressRule } from './tailnet-address.ts';
import { topologyRules } from './topology.ts';
import { releaseRules, versionRules } from './versions.ts';
import { virtualMachineRules } from './virtual-machine.ts';
import { cardMtuRule } from './vm-cards.ts';
import { volumeRule } from './volumes.ts';
import { ciliumKernelRule } from './cilium-kernel.ts';
import { bootstrapRule } from './bootstrap.ts';
import { podDnsRule } from './pod-dns.ts';
import { nvidiaRuntimeRule } from './nvidia-runtime.ts';

const LINT_RULES: readonly LintRule[] = [
  ...topologyRules,
  sharedIdentityRule,
  ...endpointRules,
  ...kubeVipRules,
  ...gitOpsRules,
  ...addressRules,
  ...versionRules,
  ciliumKernelRule,
  ...installRules,
  ...bootRules,
  metaRule,
  ...featureRules,
  ...imageRules,
  boardRule,
  ...referenceRules,
  ...patchRules,

  kubeletFormRule,
  ...secretRules,
  ...virtualMachineRules,
  powerRule,
  placeholderRule,
  notActedOnRule,
  noEffectRule,
  { name: 'accepted warnings exist and can be accepted', check: invalidAcceptances },
];

/** Rules that check the rendered machine configs. */
const CONFIG_RULES: readonly ConfigRule[] = [
  ...featureConfigRules,
  ...imageConfigRules,
  ...kernelArgumentRules,
  ...endpointConfigRules,
  ...kubeVipConfigRules,
  certNameRule,
  hostnameRule,
  unfilledRule,
  evictionRule,
  etcdArgumentRule,
  ...machineFileRules,
  ...addressConfigRules,
  ...rangeRules,
  ...familyRules,
  ipv6Rule,
  podDnsRule,
  nvidiaRuntimeRule,
  ...networkRules,
  overriddenKeysRule,
  nodeProxyRule,
  bondRule,
  vlanSelectorRule,
  kubeSpanRule,
  noWorkersRule,
  tailnetAddressRule,
  secondAddressRule,
  ...gatewayRules,
  ...firewallRules,
  encryptedTrimRule,
  ...controlPlaneRules,
  ...releaseRules,
  ...diskKeyRules,
  cniRule,
  addonValuesRule,
  gitOpsClusterRule,
  bootstrapRule,
  ...kubernetesComponentRules,
  ...essentialPartRules,
  kubernetesImageRule,
  inlineManifestRule,
  ...registryRules,
  ...installConfigRules,
  ...installerRules,
  ...registrationRules,
  volumeRule,
  cardMtuRule,
];

export function lintCluster(cluster: Cluster): readonly Finding[] {
  const linted = withParsedPatches(cluster);
  return deduplicateAcrossNodes(
    markAccepted(
      cluster,
      LINT_RULES.flatMap((rule) => rule.check(linted)),
    ),
  );
}

/** `configs` maps node names to effective configs. Nodes without one are skipped. */
export function lintConfigs(cluster: Cluster, configs: ReadonlyMap<string, EffectiveConfig>): readonly Finding[] {
  return deduplicateAcrossNodes(markAccepted(cluster, checkConfigs(withParsedPatches(cluster), configs)));
}

/** The findings of all rules for every node, neither merged nor marked as accepted. A plan picks those of the nodes that it changes. */
export function lintEachNode(cluster: Cluster, configs: ReadonlyMap<string, EffectiveConfig>): readonly Finding[] {
  const linted = withParsedPatches(cluster);
  return [...LINT_RULES.flatMap((rule) => rule.check(linted)), ...checkConfigs(linted, configs)];
}

/** The cluster as rules about configs see it. */
export function withConfigs(cluster: Cluster, configOf: ConfiguredCluster['configOf']): ConfiguredCluster {
  return { ...withParsedPatches(cluster), configOf };
}

function checkConfigs(cluster: LintedCluster, configs: ReadonlyMap<string, EffectiveConfig>): readonly Finding[] {
  const configured: ConfiguredCluster = { ...cluster, configOf: ({ name }) => configs.get(name) };
  return CONFIG_RULES.flatMap((rule) => rule.check(configured))
    .filter((one) => !isAboutSample(one))
    .map((one) => downgradeIfUnknownDocuments(one, configs));
}

/** Rules that report a missing setting, which a document of an unknown kind may supply. */
const MISSING_SETTING_RULES: ReadonlySet<string> = new Set([
  'address-outside-subnet',
  'gateway-out-of-reach',
  'gateway-outside-subnet',
  'kubespan-without-discovery',
  'link-without-address',

  'nowhere-to-install',
  'services-family-first',
  'services-of-other-family',
]);

function downgradeIfUnknownDocuments(finding: Finding, configs: ReadonlyMap<string, EffectiveConfig>): Finding {
  if (finding.severity !== 'error' || !MISSING_SETTING_RULES.has(finding.rule)) return finding;
  const isUnsure = [...configs].some(([name, config]) => name === (finding.node ?? name) && config.hasUnknownKind());
  return isUnsure ? { ...finding, severity: 'warning' } : finding;
}

/**
 * Deduplicates findings from class or cluster patches, which repeat on every node. For each rule and position, it keeps all findings of the
 * first node, and those of a later node only if they are more severe.
 */
function deduplicateAcrossNodes(findings: readonly Finding[]): readonly Finding[] {
  const reported = new Map<string, { readonly node: string; readonly severity: Finding['severity'] }>();
  return findings.filter(({ rule, severity, where, node, accepted }) => {
    // Accepting a warning for one node must not hide the same warning for another node.
    if (where === undefined || node === undefined || accepted !== undefined) return true;

    const key = [rule, where.file, where.line, where.column].join('\0');
    const known = reported.get(key);
    if (known?.node === node) return true;
    if (known !== undefined && SEVERITY_RANK[severity] <= SEVERITY_RANK[known.severity]) return false;

    reported.set(key, { node, severity });
    return true;
  });
}

const SEVERITY_RANK = { notice: 0, warning: 1, error: 2 } as const;

function withParsedPatches(cluster: Cluster): LintedCluster {
  const readPatches = createPatchReader();
  const patches = new Map(cluster.nodes.map((node) => [node, readPatches(node)]));
  return { ...cluster, patchesOf: (node) => patches.get(node) ?? readPatches(node) };
}
