/** Tells the edits that were never applied from what was applied and is missing. Without proof, nothing counts as pending. */
import { groupBy } from '../../../base/node-names.ts';
import { isContainer } from '../../../catalog/platforms.ts';
import type { PendingEdits, PendingOnNode } from '../../../health/pending-edits.ts';
import type { WantedImage } from '../../../images/drift.ts';
import { introducesVip, isEndpointChange } from '../../../observe/facts/new-endpoint.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { isUnknownToCluster, unlistedMachines } from '../../../observe/inventory/unlisted.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { isKubernetesImage } from '../../../observe/machine-config/kubernetes-images.ts';
import { hostOfUrl } from '../../../spec/ip.ts';
import { controlPlanes, type Cluster, type Endpoint } from '../../../spec/model.ts';
import { traitsOf } from '../step/step-kind.ts';
import { editedSettings, type EditSource } from './edited-settings.ts';
import { confirmedMarks, type AppliedRecord } from '../../../observe/machine-config/applied-settings.ts';
import { nodesText, settingsText } from './pending-text.ts';
import { unrecordedSettings } from './unrecorded-settings.ts';
import { isEmpty, type Plan } from './plan.ts';
import { imageFaults, imageValue, isImageNew, isInstallerChange } from './pending-image.ts';
import { AppliedValues, IMAGE_ID } from '../../../observe/machine-config/applied-values.ts';
import { recordedName } from '../../../observe/observer/former-settings.ts';
import { isWholeDocument } from '../../../talos/settings/setting.ts';

export interface PendingInput extends EditSource {
  readonly cluster: Cluster;
  readonly images: ReadonlyMap<string, WantedImage>;
  readonly observation: Observation;
  readonly plan: Plan;
  /** Undefined if the record is missing or cannot be read. */
  readonly readRecord: () => Promise<AppliedRecord | undefined>;
}

export async function findPendingEdits(input: PendingInput): Promise<PendingEdits> {
  const { cluster, observation, plan, hasSamples } = input;
  const judged = await Promise.all(comparedNodes(input).map((node) => provenEdits(node, input)));
  const compared = withEndpointOfNewVip(cluster, judged);
  const undecidedNodes = judged.flatMap(({ proven, undecided }) =>
    undecided && hasEdits(undecided) ? proven.name : [],
  );
  const nodes = compared.filter(hasEdits);
  const newNodes = await findNewNodes(input);
  const addons = [...plan.steps, ...(plan.held ?? []).map(({ step }) => step)].flatMap((step) =>
    step.impact === 'none' || traitsOf(step).addon?.isUnseen === true ? [] : (traitsOf(step).addon ?? []),
  );
  const runningEndpoint = runningEndpointOf(compared);

  return {
    nodes,
    undecidedNodes: undecidedNodes.length > 0 ? undecidedNodes : undefined,
    newNodes,
    removedNodes: unlistedMachines(cluster, observation).flatMap(({ name, isRunning }) => (isRunning ? name : [])),
    newAddons: addons.flatMap(({ name, isUpdate }) => (isUpdate ? [] : name)),
    runningEndpoint,
    isVipNew: isVipNew(cluster, compared, runningEndpoint ?? cluster.endpoint),
    changes: [
      ...(isEmpty(plan) ? [] : describeNodeChanges(nodes, input)),
      ...new Set(addons.filter(({ isUpdate }) => !hasSamples || !isUpdate).map(({ name }) => `the add-on ${name}`)),
      ...(newNodes.length === 0 ? [] : [`the install of ${nodesText(newNodes)}`]),
    ],
  };
}

/** Returns true if the file asks for the change, and the change has an effect. */
export function isOfFile({ change, mayGo, isInert, wasFound }: ConfigDifference): boolean {
  return isInert !== true && wasFound !== true && (change !== 'removed' || mayGo === true);
}

function comparedNodes({ cluster, images, observation, plan }: PendingInput): readonly PendingOnNode[] {
  return cluster.nodes.flatMap((spec) => {
    const { name } = spec;
    const seen = nodeIn(observation, name);
    const image = images.get(name);
    const config = seen && valueOf(seen.facts.config);
    if (seen?.reached.kind !== 'secure' || config === undefined) return [];

    const inert = plan.differences.flatMap((group) => (group.node === name && group.isInert ? group.differences : []));
    return {
      name,
      hasNewImage: image !== undefined && !isContainer(spec) && isImageNew(seen, image),
      settings: config.differences.filter(
        (difference) =>
          isOfFile(difference) &&
          difference.isUndecided !== true &&
          !inert.some(({ place }) => place === difference.place),
      ),
    };
  });
}

interface JudgedNode {
  readonly proven: PendingOnNode;
  /** The other differences, if the node's record has no values. Each is either an edit or a fault. */
  readonly undecided?: PendingOnNode;
}

/** Keeps what differs from the record of applied values. Reads the record only if the node differs from the file. */
async function provenEdits(node: PendingOnNode, input: PendingInput): Promise<JudgedNode> {
  const { name } = node;
  const seen = nodeIn(input.observation, name);
  const image = input.images.get(name);
  if (seen === undefined || !hasEdits(node)) return { proven: node };

  const record = await input.readRecord();
  const applied = AppliedValues.of(record?.values?.get(recordedName(seen, record)), input.digest);

  if (applied === undefined) {
    const confirmed = confirmedMarks(record, recordedName(seen, record));
    const settings = unrecordedSettings(input, seen, node.settings, confirmed);
    const undecided = { ...node, settings: node.settings.filter((setting) => !settings.includes(setting)) };

    return { proven: { name, hasNewImage: false, settings }, undecided: confirmed.size > 0 ? undecided : undefined };
  }

  const hasNewImage = node.hasNewImage && image !== undefined && applied.hasOtherThan(IMAGE_ID, imageValue(image));
  const proven = {
    name,
    hasNewImage,
    imageFaults: hasNewImage ? imageFaults(seen, image, applied) : undefined,
    settings: editedSettings(input, seen, node.settings, applied),
  };

  return { proven };
}

/** The endpoint cannot have been a VIP that no control plane was given, so that edit needs no record of values. */
function withEndpointOfNewVip(cluster: Cluster, judged: readonly JudgedNode[]): readonly PendingOnNode[] {
  const nodes = judged.map(({ proven }) => proven);
  const { vip } = cluster.network;
  if (vip !== cluster.endpoint.host || !isVipAdded(cluster, nodes, vip)) return nodes;

  return judged.map(({ proven, undecided }) => ({
    ...proven,
    settings: [...proven.settings, ...(undecided?.settings.filter(isEndpointChange) ?? [])],
  }));
}

function hasEdits({ hasNewImage, settings }: PendingOnNode): boolean {
  return hasNewImage || settings.length > 0;
}

async function findNewNodes({ cluster, observation, readRecord }: PendingInput): Promise<readonly string[]> {
  const strangers = cluster.nodes.flatMap((spec) => {
    const seen = nodeIn(observation, spec.name);
    if (seen === undefined || !['maintenance', 'unreachable'].includes(seen.reached.kind)) return [];
    const hasTraces =
      !isUnknownToCluster(spec, cluster, observation) || valueOf(seen.facts.install)?.failure !== undefined;
    return hasTraces ? [] : spec.name;
  });

  // Only the record tells a new node from a dead one whose Node was deleted.
  const record = strangers.length === 0 ? undefined : await readRecord();
  return strangers.filter((name) => record?.applied.has(name) === false);
}

function runningEndpointOf(nodes: readonly PendingOnNode[]): Endpoint | undefined {
  const [url = '', ...others] = new Set(nodes.map(({ settings }) => settings.find(isEndpointChange)?.from));
  if (others.length > 0 || !URL.canParse(url)) return undefined;
  return { url, host: hostOfUrl(url), port: Number(new URL(url).port || 443) };
}

/** A VIP that the nodes use as their endpoint is never new: its absence is an outage. */
function isVipNew(cluster: Cluster, nodes: readonly PendingOnNode[], { host }: Endpoint): boolean {
  const { vip } = cluster.network;
  return vip !== undefined && vip !== host && isVipAdded(cluster, nodes, vip);
}

function isVipAdded(cluster: Cluster, nodes: readonly PendingOnNode[], vip: string): boolean {
  const planes = nodes.filter(({ name }) => controlPlanes(cluster).some((plane) => plane.name === name));
  return planes.length > 0 && planes.every(({ settings }) => settings.some((setting) => introducesVip(vip, setting)));
}

/** These findings have health rules of their own, which say why the edit is not applied. */
const REFUSED_VOLUME: ReadonlySet<string> = new Set(['volume-without-room', 'volume-not-encrypted']);

function describeNodeChanges(nodes: readonly PendingOnNode[], { plan, hasSamples }: PendingInput): readonly string[] {
  const changes = nodes.flatMap(({ name, hasNewImage, settings }) => {
    const isRefused = plan.findings.some(({ rule, node }) => node === name && REFUSED_VOLUME.has(rule));
    const own = settings.filter(
      (setting) =>
        !isKubernetesImage(setting) &&
        !isInstallerChange(setting) &&
        !(isRefused && /VolumeConfig\/|systemDiskEncryption/.test(`${setting.document} ${setting.path}`)) &&
        (!hasSamples || (isWholeDocument(setting) && setting.change !== 'changed')),
    );

    return [hasNewImage ? 'a new image' : '', settingsText(own)].flatMap((text) => (text === '' ? [] : { name, text }));
  });
  return [...groupBy(changes, ({ text }) => text)].map(
    ([text, alike]) => `${text} on ${nodesText(alike.map(({ name }) => name))}`,
  );
}
