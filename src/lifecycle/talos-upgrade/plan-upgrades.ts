/**
 * Plans upgrades for nodes whose image differs from the spec, and lists the nodes that must wait, with the reason. An upgrade disrupts a node, so
 * none is planned until the cluster is up.
 */
import type { CatalogFinding } from '../../catalog/finding.ts';
import { compareVersions } from '../../catalog/version.ts';
import { lintKubernetes, lintUpgrade } from '../../catalog/versions.ts';
import { isFactoryImage, type ImageDrift, type WantedImage } from '../../images/drift.ts';
import { whyDisruptionMustWait } from '../../observe/facts/holds.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { neededFiles } from '../../observe/machine-config/image-needs.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { documentName } from '../../talos/config-values.ts';
import {
  changesForInstaller,
  changeText,
  contentGaps,
  driftDifferences,
  neededNames,
  nodeImageDrift,
} from '../config/index.ts';
import { violationsOfStart, quorumLossWithout } from '../core/plan/invariants.ts';
import { configOf, factDigests, wasPlanned, type Draft, type PendingReason } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { recoveryArguments } from '../core/step/node-back.ts';
import { barredNodes } from '../core/step/node-finding.ts';
import type { Texts } from '../core/step/step.ts';
import { installDiskMoved } from '../volumes/index.ts';
import { bootSettings } from './boot-settings.ts';
import { lostDefaultRuntime, lostExtensions } from './removed-extensions.ts';
import { ETCD_OBSTACLE, etcdObstacles } from './etcd-obstacles.ts';
import { planInstaller, installerArgumentFindings, installerKindFindings, staleInstaller } from './installers.ts';
import { unknownDefaultFindings } from './grub-default.ts';
import { curableArguments, planLackedArguments } from './kernel-arguments.ts';
import { etcd36Obstacles } from './old-talos.ts';
import { overlayFindings } from './overlay.ts';
import { unbootedImageFindings } from './resumed-upgrade.ts';
import { sealedKeyObstacles } from './signing-keys.ts';
import { upgrade, type UpgradeStep } from './steps/upgrade.ts';
import { findBadDefault, planRevert } from './last-good-image.ts';
import { secureBootFindings } from '../bring-up/index.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';

/** Adds an `upgrade` step for each node that may be upgraded; the others are listed as differences. */
export function planUpgrades(draft: Draft): readonly Finding[] {
  const { cluster, observation, images } = draft.input;
  const findings: Finding[] = [];

  for (const node of cluster.nodes) {
    const observed = nodeIn(observation, node.name);
    const wanted = images?.get(node.name);
    if (observed === undefined || wanted === undefined || draft.barred.has(node.name)) continue;

    findings.push(...planUpgradeAfterBoot(draft, node, observed, wanted));
    const reported = nodeImageDrift(observed, wanted);
    const installed = reported.kind === 'same' ? planInstaller(draft, node, observed, wanted) : reported;
    const found = installed.kind === 'same' ? planLackedArguments(draft, node, observed, wanted) : installed;
    if (installed.kind !== 'same' || found.kind === 'same') findings.push(...imageFindings(node, observed, wanted));
    const bad =
      found.kind === 'unknown' ? undefined : findBadDefault(observed, found.kind === 'same' ? undefined : wanted);
    if (bad !== undefined)
      findings.push(...planRevert(draft, { node, observed, ...bad }, whyRebootMustWait(draft, node)));

    // The previous image may be the one in the file, so the next round decides.
    if (bad?.keeps === undefined && wasPlanned(draft, `revert-boot/${node.name}`)) continue;
    if (found.kind !== 'differs' || mayRollBackAutomatically(draft, observed, wanted)) continue;

    const removal = { node: node.name, drift: found.drift, wanted, config: configOf(draft, node.name) };
    findings.push(
      ...lostExtensions(removal).map((finding) => toNodeFinding(node, finding)),
      ...overlayFindings(node, observed, wanted),
      ...unbootedImageFindings(node, observed),
    );
    const signature = secureBootFindings(node, observed, wanted.installer);
    const refusals = [
      ...signature.filter(({ severity }) => severity === 'error'),
      ...sealedKeyObstacles(node, observed, { installer: wanted.installer, config: removal.config }),
      ...versionIncompatibilities(draft, observed, wanted),
      ...lostDefaultRuntime(removal),
      ...staleInstaller(draft, observed, wanted),
      ...etcdObstacles(draft, observed, wanted.talos),
      ...etcd36Obstacles(draft.input, node, wanted.talos),
      ...installDiskMoved(cluster, { node, observed, config: configOf(draft, node.name) }).map((remark) => ({
        ...remark,
        severity: 'error' as const,
      })),
    ];
    findings.push(...refusals.map((finding) => toNodeFinding(node, finding)));
    const reason = refusals.length > 0 ? { why: refusalText(refusals) } : whyRebootMustWait(draft, node);

    if (reason === undefined) {
      planUpgrade(draft, { node, observed, wanted, drift: found.drift });
      findings.push(
        ...bootServerFindings(node, wanted),
        ...installerArgumentFindings(node, wanted),
        ...installerKindFindings(node, observed, wanted),
        ...signature,
      );
    } else draft.differences.push({ node: node.name, differences: driftDifferences(found.drift), ...reason });
  }

  // Bar these nodes from all steps, since their configs are rendered for a Talos version that they will not run.
  for (const name of barredNodes(
    findings.filter(({ rule }) =>
      ['talos-downgrade', 'installer-stale', 'installer-unsigned', ETCD_OBSTACLE].includes(rule),
    ),
  ))
    draft.barred.add(name);

  findings.push(...cluster.nodes.flatMap((node) => unknownDefaultFindings(draft, node)));
  return [...findings, ...onlyVoterFindings(draft)];
}

function whyRebootMustWait(draft: Draft, node: NodeSpec): PendingReason | undefined {
  const { cluster, observation } = draft.input;
  return whyDisruptionMustWait(cluster, observation, node.name) ?? quorumBlocker(draft, node);
}

/** True if a failed first boot may still revert the node to its older version. The next round then decides whether a downgrade is needed. */
function mayRollBackAutomatically(draft: Draft, { node, facts }: NodeObservation, { talos }: WantedImage): boolean {
  return wasPlanned(draft, `keep-upgrade/${node}`) && compareVersions(talos, valueOf(facts.talos) ?? talos) < 0;
}

/**
 * Announces the upgrade of a machine that first boots the Talos already on its disk, as after a reset. The step exists so that the user
 * approves the upgrade before the bring-up. The next round plans the real upgrade.
 */
function planUpgradeAfterBoot(
  draft: Draft,
  node: NodeSpec,
  observed: NodeObservation,
  wanted: WantedImage,
): readonly Finding[] {
  const installed = valueOf(observed.facts.systemDisk) == null ? undefined : valueOf(observed.facts.talos);
  if (observed.reached.kind !== 'maintenance' || !wasPlanned(draft, `node-ready/${node.name}`)) return [];
  if (installed === undefined || compareVersions(installed, wanted.talos) > 0) return [];

  const isOlder = compareVersions(installed, wanted.talos) < 0;
  const drift = isOlder ? undefined : installedDrift(observed, wanted);
  if (!isOlder && drift === undefined) return [];

  const signature = secureBootFindings(node, observed, wanted.installer);
  if (signature.some(({ severity }) => severity === 'error')) return signature;

  upgrade.add(draft, {
    node: node.name,
    args: { ...upgradeArgs(draft, { node, observed, wanted, drift: drift ?? NO_DRIFT }), isAfterBoot: true },
    because: `its disk has ${isOlder ? `Talos ${installed}` : 'another image'}, which it boots first`,
    impact: 'upgrade',
    facts: factDigests(draft, observed, ['talos']),
    waitsFor: [`node-ready/${node.name}`],
    waitingFor: `${node.name} to boot ${wanted.talos} and to be Ready`,
    estimateMs: node.proxmox === undefined ? ESTIMATES_MS.upgradeMetal : ESTIMATES_MS.upgradeVirtual,
  });

  return signature;
}

/** Only Image Factory images report their schematic in maintenance mode. Other images are compared once the node is configured. */
function installedDrift(observed: NodeObservation, wanted: WantedImage): ImageDrift | undefined {
  if (!isFactoryImage(wanted) || valueOf(observed.facts.schematic) === undefined) return undefined;
  const found = nodeImageDrift({ ...observed, reached: { kind: 'secure', address: '' } }, wanted);
  return found.kind === 'differs' ? found.drift : undefined;
}

/** A node that always boots from the network runs the upgraded image only if its boot server serves it. */
function bootServerFindings(node: NodeSpec, { talos }: WantedImage): readonly Finding[] {
  if (node.boot.persistent !== true) return [];
  return [
    toNodeFinding(node, {
      ...byRule('boot-server-follows'),
      message: `${node.name} boots from the network at every start, so after the upgrade its boot server must serve ${talos}`,
      hint: '`ichor serve netboot` serves the new version automatically. For another server, run `ichor export netboot` right after the upgrade.',
    }),
  ];
}

type ImageChanges = Record<'extensions' | 'kernelArgs', Record<'added' | 'removed', Texts>>;

const NO_DRIFT: ImageChanges = { extensions: { added: [], removed: [] }, kernelArgs: { added: [], removed: [] } };

interface PendingUpgrade {
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly wanted: WantedImage;
  readonly drift: ImageDrift;
}

function planUpgrade(draft: Draft, { node, observed, wanted, drift }: PendingUpgrade): void {
  const isVirtual = node.proxmox !== undefined;
  // A boot that is under way may yet get stuck. The step waits until it has finished or is stuck.
  const isStuck = valueOf(observed.facts.stage)?.stage === 'booting';
  upgrade.add(draft, {
    node: node.name,
    args: {
      ...upgradeArgs(draft, { node, observed, wanted, drift }),
      ...(drift.reasons.some(({ kind }) => kind === 'installer') && { isByRecord: true }),
      ...(drift.reasons.some(({ kind }) => kind === 'arguments') && { lacks: drift.kernelArgs.added }),
      ...(isStuck && { isStuck }),
    },
    because: drift.text.join('; '),
    impact: 'upgrade',
    preconditions: [
      ...(isStuck ? [] : ['it is running, and its Node is Ready']),
      'every control plane is a healthy etcd member, and etcd keeps quorum without this node',
      'it can pull the installer in its present state',
    ],
    facts: factDigests(draft, observed, ['talos', 'schematic', 'extensions']),
    // The cluster is known to be up, so wait only for this node's earlier steps and for unfinished upgrades.
    waitsFor: draft.steps
      .filter((step) => step.node === node.name || step.kind === 'keep-upgrade')
      .filter((step) => !isStuck || step.kind !== 'node-ready')
      .map((step) => step.id),
    waitingFor: `${node.name} to boot ${wanted.talos} and to be Ready`,
    estimateMs: isVirtual ? ESTIMATES_MS.upgradeVirtual : ESTIMATES_MS.upgradeMetal,
  });
}

function upgradeArgs(
  draft: Draft,
  { node, observed, wanted, drift }: Omit<PendingUpgrade, 'drift'> & { readonly drift: ImageChanges },
): UpgradeStep['args'] {
  const { changes, needed, late, held } = bootSettings(draft, observed, drift.extensions);
  const settings = changesForInstaller(observed);
  const placesOf = (all: typeof changes): Texts => all.flatMap(({ place }) => place ?? []);

  return {
    installer: wanted.installer,
    talos: wanted.talos,
    schematic: wanted.schematicId,
    schematicOlder: wanted.schematicIdOlder,
    extensions: wanted.extensions,
    mayHaveMore: wanted.mayHaveMore === true ? true : undefined,
    fromTalos: valueOf(observed.facts.talos) ?? 'unknown',
    fromSchematic: valueOf(observed.facts.schematic) ?? 'none',
    addedExtensions: drift.extensions.added,
    removedExtensions: drift.extensions.removed,
    addedArgs: drift.kernelArgs.added,
    removedArgs: drift.kernelArgs.removed,
    isResumed: isResumed(draft, node, wanted) || undefined,
    isInstalled: valueOf(observed.facts.unbootedImage) != null ? true : undefined,
    ...filesAfterBoot(draft, observed, wanted),
    needs: neededNames(valueOf(observed.facts.config)),
    persistentBoot: node.boot.persistent === true ? true : undefined,
    ...(changes.length + settings.length > 0 && {
      changes: [...settings, ...changes].map(changeText),
      places: placesOf([...settings, ...changes]),
      ...((settings[0] ?? changes[0])?.change === 'removed' && { removesFirst: true }),
    }),
    ...(needed.length > 0 && { neededPlaces: placesOf(needed) }),
    ...(late.length > 0 && { latePlaces: placesOf(late) }),
    waitsWith: held.length > 0 ? held.map(changeText) : undefined,
    ...(settings.length > 0 && { installerPlaces: placesOf(settings) }),
    ...recoveryArguments(draft.input.cluster, node, observed),
  };
}

/** The config documents that the new image's services need but the running Talos does not know. */
function filesAfterBoot(draft: Draft, { node, facts }: NodeObservation, { talos }: WantedImage): { afterBoot?: Texts } {
  const namesFor = (version: string): Texts => neededFiles(configOf(draft, node), version).map(documentName);
  const known = namesFor(valueOf(facts.talos) ?? talos);
  const afterBoot = namesFor(talos).filter((name) => !known.includes(name));
  return afterBoot.length === 0 ? {} : { afterBoot };
}

/** True if an earlier run already upgraded another control plane to this version. */
function isResumed({ input: { cluster, observation } }: Draft, node: NodeSpec, { talos }: WantedImage): boolean {
  const runsIt = ({ name }: NodeSpec): boolean => {
    const seen = nodeIn(observation, name);
    return seen !== undefined && valueOf(seen.facts.talos) === talos;
  };
  return node.role === 'controlplane' && !runsIt(node) && controlPlanes(cluster).some(runsIt);
}

/** Version incompatibilities that forbid the upgrade, whatever the cluster's health. */
function versionIncompatibilities(
  draft: Draft,
  observed: NodeObservation,
  wanted: WantedImage,
): readonly CatalogFinding[] {
  const running = valueOf(observed.facts.talos);
  const kubernetes = draft.input.observation.kubernetes;
  if (running === undefined) return [];

  const skew = lintUpgrade(running, wanted.talos)
    .filter(({ severity, rule }) => severity === 'error' || rule === 'talos-downgrade')
    .map((finding) =>
      finding.rule === 'talos-downgrade'
        ? {
            ...finding,
            hint: `Set \`talos\` to ${running} or later. \`ichor rollback NODE\` boots the previous image.`,
          }
        : finding,
    );

  // The new Talos must support the Kubernetes version that the cluster runs.
  const range =
    kubernetes.kind === 'read'
      ? lintKubernetes(wanted.talos, kubernetes.value.version).filter(({ severity }) => severity === 'error')
      : [];

  return [...skew, ...range].map((finding) => ({ ...finding, severity: 'error' as const }));
}

function refusalText(refusals: readonly Pick<CatalogFinding, 'message' | 'hint'>[]): string {
  return refusals.map(({ message, hint }) => (hint === undefined ? message : `${message}. ${hint}`)).join('; ');
}

/** Explains why etcd would lose quorum without the node. The only voter needs consent instead. */
function quorumBlocker(draft: Draft, node: NodeSpec): PendingReason | undefined {
  const violation = node.role === 'controlplane' ? quorumLossWithout(node.name, draft.input) : undefined;
  if (violation === undefined) return undefined;
  return { why: violation.hint === undefined ? violation.message : `${violation.message}. ${violation.hint}` };
}

function onlyVoterFindings({ input, steps }: Draft): readonly Finding[] {
  const { cluster, observation, confirmed = new Set<string>() } = input;
  return steps
    .flatMap((step) => violationsOfStart(step, [], { cluster, observation, confirmed }))
    .flatMap(({ consent, message, hint }) =>
      consent?.action === 'reboot'
        ? {
            ...byRule('only-voter'),
            message,
            hint,
            node: consent.node,
          }
        : [],
    );
}

function imageFindings(node: NodeSpec, observed: NodeObservation, wanted: WantedImage): readonly Finding[] {
  const { reached, facts } = observed;
  const unread = [facts.talos, facts.extensions].find((fact) => fact.kind === 'unread');
  if (reached.kind === 'secure' && unread?.kind === 'unread') {
    return [
      toNodeFinding(node, {
        ...byRule('image-unread'),
        message: `${node.name}: Ichor cannot tell whether it runs the desired image: ${unread.why}`,
      }),
    ];
  }

  if (!isFactoryImage(wanted)) return [];

  const cure = consentHint`${confirmFlag([`install:${node.name}`], 'ichor apply')} installs the image again with its kernel arguments, and reboots the node.`;
  const hint = curableArguments(node, observed, wanted).length > 0 && cure;

  return contentGaps(observed, wanted).map((gap) => ({
    ...toNodeFinding(node, { ...byRule('image-content'), message: `${node.name}: ${gap}` }),
    ...hint,
  }));
}

function toNodeFinding(
  node: NodeSpec,
  remark: Pick<CatalogFinding, 'severity' | 'rule' | 'message' | 'hint'>,
): Finding {
  const where = node.origin.where;
  const { severity, rule, message, hint } = remark;

  return {
    severity,
    rule,
    message: message.startsWith(node.name) ? message : `${node.name}: ${message}`,
    node: node.name,
    hint,
    where,
  };
}
