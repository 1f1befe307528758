/**
 * Plans a Kubernetes upgrade: image pulls, the components one node at a time (`upgrade-order.ts`), then Talos' manifests. Upgraded components
 * get no step, so any run resumes the previous one.
 */
import { retagImage, imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { compareVersions, tagOf } from '../../catalog/version.ts';
import type { ManifestStatus } from '../../kubernetes/bootstrap-manifests.ts';
import { whyChangeMustWait, whyClusterNotReady } from '../../observe/facts/holds.ts';
import type { KubernetesComponentState } from '../../observe/facts/kubernetes-components.ts';
import { nodesInRolloutOrder } from '../../observe/facts/node-turns.ts';
import { nodeIn, valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import {
  changesForm,
  isImageOf,
  kubernetesImages,
  type ImageComponent,
} from '../../observe/machine-config/kubernetes-images.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import {
  changeConfig,
  changeText,
  missingFiles,
  requestManifestSyncConsent,
  settingsWithImage,
  syncManifests,
} from '../config/index.ts';
import { SYNC_MANIFESTS } from '../core/consent/consent.ts';
import { configOf, factDigests, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { isPlannedChange } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { detectDowngrade } from '../core/step/traits.ts';
import { leavingArguments, obstaclesTo, outdatedManifests } from './kubernetes-obstacles.ts';
import { pullKubernetes } from './steps/pull-kubernetes.ts';
import { upgradeKubernetes } from './steps/upgrade-kubernetes.ts';
import { changesOf, COMPONENT_ORDER, type Change } from './upgrade-order.ts';
import { confirmFlag, consentHint } from '../core/consent/offer.ts';

/** Adds the steps of the upgrade to `version`, the next stage. Call it last, since these steps follow all others. */
export function planKubernetesUpgrade(draft: Draft, version: string): readonly Finding[] {
  const { cluster, observation } = draft.input;
  if (whyClusterNotReady(cluster, observation) !== undefined) return [];

  const due = componentsToUpgrade(draft, version);
  // Postpone the whole upgrade: a partial one could leave API servers on two versions for days.
  if (due.some(({ node }) => whyChangeMustWait(cluster, observation, node.name) !== undefined)) return [];

  const manifests = observation.manifests === undefined ? [] : (valueOf(observation.manifests) ?? []);
  const isSynced = manifests.every(
    ({ state, image = '', wantedImage = '' }) => state !== 'behind' || image === wantedImage,
  );
  if (due.length === 0 && isSynced) return [];

  const obstacles = obstaclesTo(draft.input, due, version);
  // A planned config change may remove the obstacles, so check again in the next round.
  if (obstacles.length > 0)
    return draft.steps.some(({ kind }) => kind === 'change-config') ? [upgradeFollows(version, obstacles)] : obstacles;

  const unwritten = due.filter((component) => component.isLast && lacksFiles(draft, component));
  if (unwritten.length > 0) return [waitsForFiles(version, unwritten)];

  const before = draft.steps.filter(({ node }) => node === undefined || isReached(draft, node)).map(({ id }) => id);
  const pulls = planPulls(draft, { due, version, before });
  let last = pulls;

  for (const change of changesOf(due)) {
    const step = changeStep(draft, { change, version, after: last });
    draft.steps.push(step);
    last = [step.id];
  }

  planManifests(draft, version, last.length === 0 ? before : last);
  return [...updatedObjectFindings(manifests, version), ...skippedObjectFindings(draft, manifests)];
}

/** Reports known blockers of later stages. `version` is this stage's Kubernetes version; absent in a Talos stage. */
export function laterKubernetesFindings(draft: Draft, version: string | undefined): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const last = tagOf(cluster.kubernetes);
  const outdated = outdatedManifests(observation);

  // A planned config change may remove an unsupported argument.
  if (version === last || draft.steps.some(({ kind }) => kind === 'change-config')) return outdated;

  const isRefusedNow =
    version !== undefined && obstaclesTo(draft.input, componentsToUpgrade(draft, version), version).length > 0;
  const due = isRefusedNow ? [] : componentsToUpgrade(draft, last);
  const later = due.length === 0 ? [] : obstaclesTo(draft.input, due, last);

  return [
    ...later.map((finding): Finding => ({
      ...finding,
      severity: 'warning',
      message: `a later stage will be refused: ${finding.message}`,
    })),
    ...outdated,
  ];
}

/** True if the component's new settings name a file that no step of the plan writes. */
function lacksFiles(draft: Draft, { node, observed, settings }: ComponentUpgrade): boolean {
  return settings.length > 0 && missingFiles(draft, observed).some((file) => !isPlannedChange(draft, node.name, file));
}

function waitsForFiles(version: string, components: readonly ComponentUpgrade[]): Finding {
  const nodes = [...new Set(components.map(({ node }) => node.name))];
  const names = [...new Set(components.map(({ name }) => name))].join(', ');

  return {
    ...byRule('kubernetes-waits-for-file'),
    message: `the upgrade to Kubernetes ${version} waits: the new settings of ${names} refer to a file in \`machine.files\`, which Talos writes only at boot`,
    ...consentHint`${confirmFlag(
      nodes.map((name) => `reboot:${name}` as const),
      'ichor apply',
    )} writes the file first, and then upgrades.`,
  };
}

const UPGRADE_FOLLOWS_RULE = 'kubernetes-upgrade-follows';

function upgradeFollows(version: string, obstacles: readonly Finding[]): Finding {
  return {
    severity: 'notice',
    rule: UPGRADE_FOLLOWS_RULE,
    message: `the upgrade to Kubernetes ${version} follows in the same run, if this plan resolves these blockers: ${obstacles.map(({ message }) => message).join('; ')}`,
    hint: 'To review the upgrade steps first, restore the previous `kubernetes:` value and apply only the other changes.',
  };
}

/** True if a later round of this run upgrades Kubernetes. `version` is absent in a Talos stage. */
export function isKubernetesNext({ steps }: Draft, version: string | undefined, findings: readonly Finding[]): boolean {
  return version === undefined
    ? steps.some(({ kind }) => kind === 'upgrade')
    : findings.some(({ rule }) => rule === UPGRADE_FOLLOWS_RULE);
}

/**
 * Plans the sync that this run or an interrupted one requested with `--confirm sync:manifests`, unless an upgrade includes it. It runs after
 * the config changes.
 */
export function planManifestSync(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const isDue = observation.areManifestsDue === true;
  if (
    (!isDue && draft.input.confirmed?.has(SYNC_MANIFESTS) !== true) ||
    whyClusterNotReady(cluster, observation) !== undefined
  )
    return [];

  if (draft.steps.some(({ kind }) => kind === 'sync-manifests')) return [];

  const statuses = observation.manifests === undefined ? [] : (valueOf(observation.manifests) ?? []);
  const changes = changeConfig.among(draft.steps);
  const isBehind = statuses.some(({ state, isCreated }) => state === 'behind' || isCreated === true);
  if (!isDue && !isBehind && !changes.some(({ args }) => args.changesManifests === true)) return [];

  requestManifestSyncConsent(draft);
  planManifests(
    draft,
    '',
    changes.map(({ id }) => id),
  );

  return [
    ...updatedObjectFindings(statuses),
    ...skippedObjectFindings(draft, statuses),
    ...disabledComponentFindings(draft),
  ];
}

const SWITCHES = [
  [/^(KubeCoreDNSConfig enabled false|v1alpha1 cluster\.coreDNS\.disabled true)$/, 'deployment/coredns'],
  [/^(KubeProxyConfig enabled false|v1alpha1 cluster\.proxy\.disabled true)$/, 'daemonset/kube-proxy'],
] as const;

function disabledComponentFindings({ input }: Draft): readonly Finding[] {
  const changes = input.observation.nodes
    .flatMap(({ facts }) => valueOf(facts.config)?.differences ?? [])
    .map(({ document, path, to }) => `${document} ${path} ${to}`);
  return SWITCHES.filter(([pattern]) => changes.some((change) => pattern.test(change))).map(([, object]) => ({
    ...byRule('manifest-stays'),
    message: `${object} is disabled in the config, but keeps running, because neither Talos nor Ichor removes it`,
    hint: `Once another component has taken over its job, run \`ichor kubectl -- -n kube-system delete ${object}\`.`,
  }));
}

/** Lists the objects that the sync is expected to update, including kube-proxy, whose manifest gets the new version during the upgrade. */
function updatedObjectFindings(manifests: readonly ManifestStatus[], version?: string): readonly Finding[] {
  const texts = manifests.flatMap(({ object, state, image, wantedImage }) => {
    const isProxy = version !== undefined && wantedImage !== undefined && object.endsWith('/kube-proxy');
    const next = isProxy ? retagImage(wantedImage, version) : wantedImage;
    if (state !== 'behind' && (state !== 'same' || !isProxy || next === image)) return [];
    return image === undefined || next === image ? object : `${object} (${image} → ${next})`;
  });
  return texts.length === 0
    ? []
    : [
        {
          ...byRule('manifest-updated'),
          message: `Ichor will update these objects from the Talos manifests: ${texts.join(', ')}`,
        },
      ];
}

function planManifests(draft: Draft, version: string, after: readonly string[]): void {
  const configs = controlPlanes(draft.input.cluster).map(
    ({ name }) => effectiveConfig(configValues(configOf(draft, name)) ?? []).kubernetes,
  );
  const hasProxy = configs.some(({ kubeProxy }) => kubeProxy);
  const hasDns = configs.some(({ coreDns }) => coreDns);
  const workloads =
    [hasProxy ? 'kube-proxy' : [], hasDns ? 'CoreDNS' : []].flat().join(' and ') || 'the Talos manifests';
  syncManifests.add(draft, {
    args: { version, hasNoProxy: !hasProxy || undefined, hasNoDns: !hasDns || undefined },
    because: 'Talos does not update the objects that its manifests created',
    impact: 'live',
    preconditions: ['objects owned by GitOps, Helm or a person are left alone'],
    waitsFor: after,
    waitingFor: `the new pods of ${workloads} to be ready`,
    estimateMs: ESTIMATES_MS.installAddon,
  });
}

/** Lists the objects that the sync skips, with the owners who must update them. */
function skippedObjectFindings({ input }: Draft, manifests: readonly ManifestStatus[]): readonly Finding[] {
  const { missingObjects } = input.observation;
  const builtIn = new Set((missingObjects && valueOf(missingObjects))?.map(({ object }) => object));

  return manifests
    .filter(({ object }) => !builtIn.has(object))
    .filter(({ state }) => state === 'foreign' || state === 'edited' || state === 'absent')
    .map(({ object, state, why, image, wantedImage }) => ({
      ...byRule('manifest-left-alone'),
      message:
        state === 'absent'
          ? `${object} is not in the cluster, and Ichor does not recreate it`
          : `Ichor leaves ${object} as it is: ${why}${runningImageText(image, wantedImage)}`,
    }));
}

function runningImageText(image: string | undefined, wanted: string | undefined): string {
  if (image === undefined) return '';
  return image === wanted ? ` (it runs ${image})` : ` (it runs ${image}, and the Talos manifest has ${wanted})`;
}

interface ComponentUpgrade {
  readonly name: ImageComponent;
  readonly node: NodeSpec;
  readonly observed: NodeObservation;
  readonly image: string;
  readonly from: string;
  readonly seen: KubernetesComponentState;
  /** The changes that arrive with the file's version. */
  readonly settings: readonly ConfigDifference[];
  /** `image` is that of the file, and not of a stage on the way. */
  readonly isLast: boolean;
}

/** The components to upgrade, node by node. */
function componentsToUpgrade(draft: Draft, version: string): readonly ComponentUpgrade[] {
  const { cluster, observation } = draft.input;
  const nodes = nodesInRolloutOrder(cluster, observation).toSorted(
    (one, other) => Number(one.role === 'worker') - Number(other.role === 'worker'),
  );
  const wanted = new Map(nodes.map(({ name }) => [name, kubernetesImages(configOf(draft, name))]));
  const due = nodes.flatMap((node) =>
    COMPONENT_ORDER.flatMap((name): readonly ComponentUpgrade[] => {
      const observed = nodeIn(observation, node.name);
      const seen = observed && valueOf(observed.facts.kubernetesParts)?.find((component) => component.name === name);
      const last = wanted.get(node.name)?.get(name);
      if (observed === undefined || seen === undefined || last === undefined || draft.barred.has(node.name)) return [];

      const image = stageImage(last, version);
      const running = runningVersion(seen, observed);
      const from = running ?? imageVersion(seen.wantedImage) ?? seen.wantedImage;
      if (seen.wantedImage === image && running !== undefined && running === imageVersion(image)) return [];

      // An earlier run may have upgraded the component beyond this stage.
      if (image !== last && isNewer(from, version)) return [];

      const settings = settingsWithImage(draft, observed, name);
      return [{ name, node, observed, image, from, seen, settings, isLast: image === last }];
    }),
  );

  // A restarting static pod briefly reports no image, and an unregistered kubelet reports no version. An upgrade waits for these components, but
  // is not started just for them.
  const isStarting = ({ seen, image, observed }: ComponentUpgrade): boolean =>
    (seen.name === 'kubelet'
      ? runningVersion(seen, observed) === undefined
      : seen.isReady === false && seen.runningImage === undefined) && seen.wantedImage === image;

  return due.every(isStarting) ? [] : due;
}

/** The file's image, retagged to `version` in an intermediate stage. */
function stageImage(last: string, version: string): string {
  const wanted = imageVersion(last);
  return wanted === undefined || compareVersions(wanted, version) <= 0 ? last : retagImage(last, version);
}

function isNewer(from: string, version: string): boolean {
  return /^v\d/.test(from) && compareVersions(from, version) > 0;
}

function runningVersion(component: KubernetesComponentState, { facts }: NodeObservation): string | undefined {
  if (component.name === 'kubelet') return valueOf(facts.kubernetesNode)?.kubelet;
  return imageVersion(component.name === 'kube-proxy' ? component.wantedImage : (component.runningImage ?? ''));
}

function isReached({ input }: Draft, node: string): boolean {
  return nodeIn(input.observation, node)?.reached.kind === 'secure';
}

interface PullStepsInput {
  readonly due: readonly ComponentUpgrade[];
  readonly version: string;
  readonly before: readonly string[];
}

/** Returns the ids of the pull steps. */
function planPulls(draft: Draft, { due, version, before }: PullStepsInput): readonly string[] {
  const nodes = [...new Set(due.map(({ node }) => node))];
  return nodes.flatMap((node) => {
    const own = due.filter((component) => component.node === node && component.name !== 'kube-proxy');
    const [first] = own;
    if (first === undefined) return [];

    pullKubernetes.add(draft, {
      node: node.name,
      args: {
        version,
        images: own.filter(({ name }) => name !== 'kubelet').map(({ image }) => image),
        kubelet: own.filter(({ name }) => name === 'kubelet').map(({ image }) => image),
      },
      because: `the file wants Kubernetes ${draft.input.cluster.kubernetes}`,
      facts: factDigests(draft, first.observed, ['kubernetesParts']),
      waitsFor: before,
      waitingFor: `${node.name} to have the images`,
      estimateMs: ESTIMATES_MS.pullKubernetes,
    });

    return [`pull-kubernetes/${node.name}`];
  });
}

interface ChangeStepInput {
  readonly change: Change<ComponentUpgrade>;
  readonly version: string;
  readonly after: readonly string[];
}

function changeStep(draft: Draft, { change, version, after }: ChangeStepInput): Step {
  const lead = leadOf(change, version);
  const { name, node, observed, image, from } = lead;
  const others = change.filter((component) => component !== lead);
  const running = change.map((component) => component.name).filter((part) => part !== 'kube-proxy');
  const all = valueOf(observed.facts.config)?.differences ?? [];

  // In a stage on the way, an image stays at its present place in the config, with the component's other settings.
  const stays = (component: ComponentUpgrade): boolean =>
    !component.isLast && component.settings.length > 0 && changesForm(component.name, all);
  const differences = all.filter((difference) =>
    change.some((component) => isImageOf(component.name, difference) && !stays(component)),
  );
  const settings = change.flatMap((component) => (component.isLast ? component.settings : []));
  const drops = change.flatMap((component) =>
    component.isLast ? [] : leavingArguments(component, version).map((argument) => `${component.name} ${argument}`),
  );

  return upgradeKubernetes.make(draft, {
    node: node.name,
    item: others.length === 0 ? name : 'components',
    args: {
      part: name,
      ...(lead.seen.wantedImage === image && from === imageVersion(image) && { isStarting: true }),
      ...(running.includes('kubelet') && node.role === 'controlplane' && { hasApiServer: true }),
      from,
      version: imageVersion(image) ?? version,
      image,
      ...(others.length > 0 && {
        otherParts: others.map((other) => other.name),
        otherImages: others.map((other) => other.image),
      }),
      places: [...differences, ...settings].flatMap(({ place }) => place ?? []),
      ...(settings.length > 0 && { changes: settings.map(changeText) }),
      ...(drops.length > 0 && { drops }),
    },
    because: `it is ${from}`,
    impact: running.length === 0 ? 'live' : 'restart',
    preconditions: ['the node accepts the config in a dry run', 'all other control planes are healthy'],
    facts: factDigests(draft, observed, ['kubernetesParts']),
    waitsFor: after,
    waitingFor:
      running.length === 0 ? `the config of ${node.name}` : `${running.join(', ')} ${version} to run on ${node.name}`,
    // Static pods restart side by side, once the kubelet has.
    estimateMs: running.length === 0 ? ESTIMATES_MS.apply : Math.min(running.length, 2) * ESTIMATES_MS.restart,
  });
}

/** The component whose versions the step shows. A downgrade comes first, since it needs a consent. */
function leadOf(change: Change<ComponentUpgrade>, version: string): ComponentUpgrade {
  const targetOf = ({ image }: ComponentUpgrade): string => imageVersion(image) ?? version;
  return (
    change.find((one) => detectDowngrade('Kubernetes', one.from, targetOf(one)) !== undefined) ??
    change.find((one) => one.from !== targetOf(one)) ??
    change.find(({ seen, image }) => seen.wantedImage !== image) ??
    change[0]
  );
}
