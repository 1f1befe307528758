/**
 * Computes a plan from the desired cluster and an observation, without clock or I/O. If a fact could not be read, its step is planned anyway,
 * since each step observes again before it acts.
 */
import { planFirstBackups, planVolumePassword } from '../volume-backup/index.ts';
import { triesConfig } from '../../observe/facts/config-trial.ts';
import { handoverOf } from '../../observe/facts/node-moves.ts';
import { rolloutGroupsOf, nodesInRolloutOrder } from '../../observe/facts/node-turns.ts';
import { separateEtcds } from '../../observe/inventory/etcd.ts';
import type { Finding } from '../../spec/finding.ts';
import {
  planAddonRemovals,
  planAddons,
  removalsFirst,
  ciliumBeforeKernel,
  ciliumKernelFindings,
  missingHardwareFindings,
  tailscaleFindings,
} from '../add-ons/index.ts';
import { type NodeSpec, controlPlanes } from '../../spec/model.ts';
import {
  bootMediaFindings,
  emptyEndpointFindings,
  formerDataFindings,
  noTimeFindings,
  observationFindings,
  newClusterFindings,
  planArrival,
  planBringUp,
  planKubeletRestarts,
} from '../bring-up/index.ts';
import { afterFlannel, planCniMigration, planCniSettings } from '../cni-migration/index.ts';
import {
  deadNodeFindings,
  firecrackerFindings,
  foreignStagingFindings,
  manifestEditsLast,
  oneConfigAtATime,
  planAftereffects,
  planConfigChanges,
  planConfigReboots,
  planImageMatches,
  planManifestRestore,
  planNodeWrites,
  planReadBacks,
  planUnstaging,
  rebootedAnyway,
  unknownOnOneNodeFirst,
  inconsistentDefaultsFindings,
  withClusterDefaults,
  planAnnotationCleaning,
  planStuckKubelets,
} from '../config/index.ts';
import { orderDisruptions } from '../core/plan/disruption-order.ts';
import { downgradeFindings } from '../core/plan/downgrades.ts';
import { planOf } from '../core/plan/finish-plan.ts';
import { countsTowardDisruptionLimit } from '../core/plan/invariants.ts';
import { inventoryFindings } from '../core/plan/machines-not-in-file.ts';
import { withoutSteps, type Plan } from '../core/plan/plan.ts';
import { afterLeftovers, planLeftovers } from '../core/precautions/leftovers.ts';
import { draftOf, type Draft, type PlanInput, requestConsent } from '../core/step/draft.ts';
import { barredNodes } from '../core/step/node-finding.ts';
import type { Step } from '../core/step/step.ts';
import { planDisarming } from '../etcd/index.ts';
import {
  isKubernetesNext,
  laterKubernetesFindings,
  planKubernetesUpgrade,
  planManifestSync,
} from '../kubernetes-upgrade/index.ts';
import { blockedJoinFindings, planFormerRoles, strangeEtcdFindings, takeoverFindings } from '../membership/index.ts';
import {
  closedPortStops,
  planMetaWrites,
  planMoveEndings,
  planMoves,
  planNetworkChanges,
  planRenames,
  withSharedReboots,
} from '../network/index.ts';
import { planPowerForInstalls } from '../power/index.ts';
import {
  etcdRollbackFindings,
  newerReleaseFindings,
  olderMemberFindings,
  oldTalosFindings,
  planKeepUpgrade,
  planUpgrades,
  planInstallerName,
  releaseFindings,
  upgradeHazardFindings,
} from '../talos-upgrade/index.ts';
import { afterVmChanges, hostFindings, planIsoEjection, planVmChanges } from '../vms/index.ts';
import {
  displacedVolumeFindings,
  newDirectoryFindings,
  planVolumes,
  volumesAroundReboots,
  volumesBeforeAddons,
} from '../volumes/index.ts';
import { differencesOf } from './differences.ts';
import { endpointGapFindings } from '../core/plan/endpoint-gaps.ts';
import { planHouseMove } from './move-house.ts';
import { planVersions, type PlannedVersions } from './versions.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { requestConsentOfOwners, versionOwnerFindings } from '../core/plan/version-owners.ts';
import { planWhatStays } from './what-stays.ts';
import { cniLinkFindings } from './cni-links.ts';
import { sharedBundle } from '../core/plan/bundle.ts';
import { laterTalosFindings } from './later-stages.ts';
import { nvidiaUpgradeFindings, operatorBeforeGpuNodes } from './nvidia-upgrade.ts';

/** Adds steps to the draft or puts them in order, and returns what the user should know. */
type Pass = (
  draft: Draft,
  known: PlannedVersions & { readonly rebooted: readonly string[] },
) => readonly Finding[] | void;

/** The planner passes, in order. Each pass sees the steps that earlier passes added. */
const PASSES: readonly Pass[] = [
  (draft) => planLeftovers(draft),
  planFormerRoles,
  planVmChanges,
  planPowerForInstalls,
  forEachNode(planArrival),
  forEachNode(planKeepUpgrade),
  planBringUp,
  formerDataFindings,
  blockedJoinFindings,
  (_, { findings }) => findings,
  (draft, { images }) => planUpgrades({ ...draft, input: { ...draft.input, images } }),
  (draft, { lastTalos }) => etcdRollbackFindings(draft, lastTalos),
  planKubeletRestarts,
  // `foreignStagingFindings` reports what is not discarded.
  forEachNode((draft, { name }) => void planUnstaging(draft, name)),
  planImageMatches,
  forEachNode(planInstallerName),
  planMoves,
  planMoveEndings,
  planRenames,
  planNetworkChanges,
  planMetaWrites,
  planNodeWrites,
  planCniSettings,
  planConfigChanges,
  planConfigReboots,
  planStuckKubelets,
  orderingPass(withSharedReboots),
  planDisarming,
  planManifestRestore,
  planAddonRemovals,
  (draft) => planAddons(afterFlannel(draft)),
  planVolumePassword,
  planFirstBackups,
  orderingPass(ciliumBeforeKernel),
  orderingPass(operatorBeforeGpuNodes),
  planVolumes,
  newClusterFindings,
  inconsistentDefaultsFindings,
  orderingPass(removalsFirst),
  orderingPass(afterVmChanges),
  orderingPass(afterLeftovers),
  orderingPass(deferStepsDuringTryMode),
  orderingPass(oneConfigAtATime),
  orderingPass(volumesAroundReboots),
  orderingPass(volumesBeforeAddons),
  planAftereffects,
  planAnnotationCleaning,
  orderingPass(sequenceDisruptions),
  orderingPass(unknownOnOneNodeFirst),
  orderingPass(manifestEditsLast),
  planCniMigration,
  planKubernetesStage,
  forEachNode((draft, { name }) => foreignStagingFindings(draft, name)),
  forEachNode(planIsoEjection),
  forEachNode(noTimeFindings),
  forEachNode(missingHardwareFindings),
  ciliumKernelFindings,
  nvidiaUpgradeFindings,
  forEachNode(upgradeHazardFindings),
  cniLinkFindings,
  newDirectoryFindings,
  closedPortStops,
  deadNodeFindings,
  requestConsentOfLaterStages,
  (draft, { path }) => path && requestConsentOfOwners(draft),
  versionOwnerFindings,
  planReadBacks,
  ({ input, steps }) => (steps.length === 0 ? [] : newerReleaseFindings(input)),
  ({ input, findings }) => (findings.some(({ severity }) => severity === 'error') ? [] : releaseFindings(input)),
  firecrackerFindings,
  tailscaleFindings,
  planWhatStays,
  downgradeFindings,
  (draft) => endpointGapFindings(draft),
  (draft, { changesKubernetes, kubernetes }) =>
    changesKubernetes === true ? laterKubernetesFindings(draft, kubernetes) : [],
  laterTalosFindings,
];

export function planCluster(given: PlanInput): Plan {
  return planWith(given, []);
}

/** Plans a second time if the first draft reboots nodes whose settings wait for a consent. `rebooted` names those nodes. */
function planWith(given: PlanInput, rebooted: readonly string[]): Plan {
  const input = { ...given, observation: withClusterDefaults(given.observation) };
  const { cluster, observation, rendered } = input;
  const draft = draftOf(input);
  const shared = sharedBundle(cluster, observation);
  if (shared !== undefined) return planOf({ ...draft, findings: [shared] });

  draft.findings.push(
    ...observationFindings(cluster, observation, rendered, input.confirmed),
    ...inventoryFindings(cluster, observation, draft.inventory),
    ...takeoverFindings(draft),
    ...strangeEtcdFindings(draft),
    ...hostFindings(cluster, observation),
    ...olderMemberFindings(draft),
    ...oldTalosFindings(input),
    ...displacedVolumeFindings(input),
    ...bootMediaFindings(cluster, observation, rendered),
    ...emptyEndpointFindings(input),
  );

  // With two separate etcd clusters, plan nothing: it is unknown which one a joining or upgraded node should belong to.
  if (separateEtcds(observation).length > 0) return planOf(draft);

  for (const name of barredNodes(draft.findings)) draft.barred.add(name);
  const move = planHouseMove(draft);
  if (move !== undefined) return move;

  const versions = planVersions(input, draft.barred);
  for (const pass of PASSES) draft.findings.push(...(pass(draft, { ...versions, rebooted }) ?? []));
  const found = rebooted.length === 0 ? rebootedAnyway(draft) : [];
  return found.length > 0 ? planWith(given, found) : planOf(draft, versions.path);
}

function forEachNode(plan: (draft: Draft, node: NodeSpec) => readonly Finding[] | void): Pass {
  return (draft) => draft.input.cluster.nodes.flatMap((node) => plan(draft, node) ?? []);
}

function orderingPass(order: (draft: Draft) => readonly Step[]): Pass {
  return (draft) => void draft.steps.splice(0, Infinity, ...order(draft));
}

function sequenceDisruptions({ input: { cluster, observation }, steps }: Draft): readonly Step[] {
  return orderDisruptions(steps, cluster, {
    isDisruptive: (step) => countsTowardDisruptionLimit(step, observation),
    nodes: nodesInRolloutOrder(cluster, observation),
    groupOf: rolloutGroupsOf(cluster, observation),
  });
}

/** Plans the Kubernetes upgrade after all other steps, then records the differences that no step changes. */
function planKubernetesStage(draft: Draft, { kubernetes, lastTalos }: PlannedVersions): readonly Finding[] {
  const findings = [
    ...(kubernetes === undefined ? [] : planKubernetesUpgrade(draft, kubernetes)),
    ...planManifestSync(draft),
  ];
  const differences = differencesOf(draft, {
    isKubernetesNext: isKubernetesNext(draft, kubernetes, findings),
    lastTalos,
  });
  draft.differences.splice(0, Infinity, ...differences);

  return findings;
}

/** If Kubernetes goes first, no step of this plan shows that a later stage reboots the only control plane. */
function requestConsentOfLaterStages(draft: Draft, { path, lastTalos }: PlannedVersions): void {
  const [only, second] = controlPlanes(draft.input.cluster);
  if (only === undefined || second !== undefined || path?.[0]?.part !== 'kubernetes') return;
  const { name } = only;
  if (lastTalos?.has(name) !== true || !draft.steps.some((step) => traitsOf(step).isOfStage)) return;
  const loss = `a later stage upgrades Talos on ${name}, the only control plane, so etcd and the Kubernetes API are down while it reboots`;
  requestConsent(draft, { action: 'reboot', subject: name, node: name, loss, need: 'required' });
}

/** A node with a config in try mode, or between two addresses, gets no other steps until that ends; the next round plans the rest. */
function deferStepsDuringTryMode({ steps, input }: Draft): readonly Step[] {
  const temporary = input.observation.nodes.filter((seen) => triesConfig(seen) || handoverOf(seen) !== undefined);
  const trying = new Set(temporary.map(({ node }) => node));
  if (trying.size === 0) return steps;

  return withoutSteps(
    steps,
    ({ kind, node }) =>
      ['change-network', 'move-node', 'finish-move'].includes(kind) || node === undefined || !trying.has(node),
  );
}
