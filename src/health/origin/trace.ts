/** Finds where a fault comes from: a line of the cluster file, a node's config that differs from the file, or a changed Kubernetes object. */
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import type { ChangedObject, Evidence, FileSetting, NodeEvidence } from '../evidence.ts';
import { pendingOn } from '../pending-edits.ts';
import type { Problem, SettingPattern } from '../rule.ts';
import { isUp } from '../search.ts';
import { quotedPart, quotesKey, settingName } from './match.ts';
import { isKubernetesImage } from '../../observe/machine-config/kubernetes-images.ts';
import { SECRET } from '../../talos/settings/shown.ts';
import {
  type SettingName,
  nameOfSpelling,
  isWithinSetting,
  overlapsSetting,
  isListEntry,
  outermostList,
  endsWithKey,
} from '../../talos/settings/setting.ts';
import { kubeletFields } from '../../talos/settings/rows/kubelet.ts';

export interface Drift extends ConfigDifference {
  readonly node: string;
}

export interface Written extends FileSetting {
  readonly node: string;
}

export interface Trace {
  /** The suspects in which a node differs from the file: hand edits, or edits of the file that are not applied yet. */
  readonly drifted: readonly Drift[];
  /** The suspects that the nodes have as the file says. */
  readonly written: readonly Written[];
  /** The evidence names the suspects that the advice is about. */
  readonly isQuoted: boolean;
  /** The file's settings were read for all nodes of the fault. */
  readonly isComplete: boolean;
  readonly objects: readonly ChangedObject[];
  /** The places of the file's inline manifests that define an object at fault. */
  readonly manifests: readonly string[];
}

/** What the doctor must read to trace a problem. */
export interface Question {
  readonly nodes: readonly string[];
  readonly patterns: readonly SettingPattern[];
  readonly text: string;
  readonly readsObjects: boolean;
  readonly readsManifests: boolean;
}

/** The parts that Talos' manifests install: how their objects and pods are called, and the settings from which Talos renders them. */
const TALOS_PARTS = {
  coredns: { names: /core-?dns|kube-dns/i, settings: ['cluster.coreDNS', 'KubeCoreDNSConfig'] },
  'kube-proxy': { names: /kube-proxy/, settings: ['cluster.proxy', 'KubeProxyConfig'] },
  cni: { names: /flannel/, settings: ['cluster.network.cni.flannel', 'KubeFlannelCNIConfig'] },
} as const;

export function questionOf(problem: Problem, evidence: Evidence): Question {
  const [{ rule }] = problem;
  const text = problem.flatMap((one) => one.evidence).join('\n');
  const parts = partsOf(problem);

  // Another CNI takes no setting from the machine config.
  const isFlannel = evidence.networkAgents?.every(({ product }) => product === 'flannel') !== false;
  const shared = parts.flatMap((part) => (part === TALOS_PARTS.cni && !isFlannel ? [] : part.settings));
  const readsManifests = problem.some(({ culprits = [] }) => culprits.length > 0);

  // Only the control planes have the settings of manifests.
  const hasPlanes = shared.length > 0 || readsManifests;
  const isOfCluster = problem.some(({ node }) => node === undefined);
  const named = new Set(problem.flatMap(({ node, involves = [] }) => [node, ...involves]));

  return {
    nodes: evidence.nodes
      .filter((node) => isUp(node) && (isOfCluster || named.has(node.name) || (hasPlanes && node.isControlPlane)))
      .map(({ name }) => name),
    patterns: [...new Set(problem.flatMap(({ settings = rule.settings ?? [] }) => settings)), ...shared],
    text,
    readsObjects: parts.length > 0,
    readsManifests,
  };
}

function partsOf(problem: Problem): readonly (typeof TALOS_PARTS)[keyof typeof TALOS_PARTS][] {
  const [{ rule, objects = rule.objects }] = problem;
  if (objects === undefined || objects.kinds.length === 0) return [];
  if (objects.of !== undefined) return [TALOS_PARTS[objects.of]];
  return Object.values(TALOS_PARTS).filter(({ names }) => names.test(wordsOf(problem)));
}

function wordsOf(problem: Problem): string {
  return problem
    .flatMap(({ message = '', evidence, workloads = [] }) => [message, ...evidence, ...workloads])
    .join('\n');
}

export function pathOf(pattern: SettingPattern): SettingName {
  return nameOfSpelling(typeof pattern === 'string' ? pattern : pattern.quoted);
}

export function trace(problem: Problem, evidence: Evidence): Trace {
  const { nodes: names, patterns, text } = questionOf(problem, evidence);
  const nodes = evidence.nodes.filter(({ name }) => names.includes(name));
  const isQuoted = (place: SettingName, value = ''): boolean =>
    quotesKey(text, place) || (!isHidden(value) && quotedPart(text, value) !== undefined);

  // An image differs from the file before each upgrade, so it counts only if it is quoted.
  const isSuspect = (place: SettingName, mayBeQuoted: boolean): boolean =>
    patterns.some(
      (pattern) =>
        overlapsSetting(place, pathOf(pattern)) && (mayBeQuoted || (typeof pattern === 'string' && !isImage(place))),
    );

  // The evidence cannot clear a value that Ichor does not show.
  const drifted = nodes
    .flatMap(driftOn)
    .filter((one) => !isUpgrade(one, evidence))
    .filter((one) => isSuspect(one, isQuoted(one, one.from) || (one.change !== 'added' && isHidden(one.from))));
  const written = nodes.flatMap(writtenOn).filter((one) => isSuspect(one, isQuoted(one, one.value)));
  const quoted = {
    drifted: withReplacedEntries(
      drifted.filter((one) => isQuoted(one, one.from)),
      drifted,
    ),
    written: written.filter((one) => isQuoted(one, one.value)),
  };

  // Only the doctor reads the file's settings. Without them, nothing says that an unquoted difference is the best suspect.
  const isComplete = nodes.every(({ wanted }) => wanted.settings !== undefined);
  // A setting from before the first apply has not changed lately.
  const unquoted = drifted.filter(
    ({ wasFound, from }) => isComplete && wasFound !== true && (quoted.written.length === 0 || isHidden(from)),
  );
  const culprits = problem.flatMap((one) => one.culprits ?? []);

  return {
    drifted: quoted.drifted.length > 0 ? withCopies(quoted.drifted, evidence) : unquoted,
    written: quoted.written.length > 0 || quoted.drifted.length > 0 ? quoted.written : written,
    isQuoted: quoted.drifted.length > 0 || (unquoted.length === 0 && quoted.written.length > 0),
    isComplete,
    objects: changedObjects(problem, evidence),
    manifests: nodes
      .flatMap(writtenOn)
      .flatMap(({ objects = [], where }) => (objects.some((one) => culprits.includes(one)) ? where : [])),
  };
}

/** Adds the same hand edit on nodes that have no symptom yet. A run that spared them would wait for them once they fail. */
function withCopies(atFault: readonly Drift[], { nodes }: Evidence): readonly Drift[] {
  const isCopy = (other: Drift): boolean =>
    atFault.some((one) => settingName(one) === settingName(other) && one.from === other.from);
  const copies = nodes
    .filter((node) => isUp(node) && !atFault.some((one) => one.node === node.name))
    .flatMap(driftOn)
    .filter((one) => needsPrune(one) && one.wasFound !== true && !isHidden(one.from) && isCopy(one));

  return [...atFault, ...copies];
}

/** Adds the file's entries that a list at fault lacks. They are part of the fix, and not a side effect of it. */
function withReplacedEntries(atFault: readonly Drift[], suspects: readonly Drift[]): readonly Drift[] {
  const isReplaced = (entry: Drift): boolean =>
    entry.change === 'added' &&
    atFault.some((one) => one.node === entry.node && isListEntry(one) && overlapsSetting(entry, outermostList(one)));
  return suspects.filter((one) => atFault.includes(one) || isReplaced(one));
}

/** True for a new version in the file. An image that was set by hand has another name, or a version that no kubelet runs. */
export function isUpgrade(difference: Drift, { nodes }: Evidence): boolean {
  const [from, to] = [difference.from, difference.to].map((image = '') => /^(.*):(v[\d.]+)/.exec(image));
  const runs = nodes.map(({ facts }) => facts.kubernetesNode?.kubelet ?? []).flat();
  return isKubernetesImage(difference) && from?.[1] === to?.[1] && runs.includes(from?.[2] ?? '');
}

export function isImage(setting: SettingName): boolean {
  return endsWithKey(setting, 'image');
}

/** A difference shows no value for a whole document, and a summary in brackets for a secret or a long list. */
function isHidden(value = ''): boolean {
  return value === '' || value.startsWith('(');
}

/** True if only `--prune` lets a run undo the difference. */
export function needsPrune({ change, mayGo, wasFound, isUndecided }: ConfigDifference): boolean {
  return wasFound === true || isUndecided === true || (change === 'removed' && mayGo !== true);
}

export function driftOn({ name: node, facts, wanted }: NodeEvidence): readonly Drift[] {
  // The doctor renders the file with samples in place of its secrets, so those settings always seem to differ.
  const isSample = (one: ConfigDifference): boolean =>
    !needsPrune(one) &&
    (wanted.settings?.some((setting) => setting.hasSecret === true && overlapsSetting(one, outermostList(setting))) ??
      (one.change === 'changed' && one.to === SECRET));
  return (facts.config?.differences ?? [])
    .filter((one) => one.isInert !== true && !isSample(one))
    // A kubelet reads its taints only when it registers, so a run leaves them in its config.
    .filter((one) => !kubeletFields('registerWithTaints').has(one))
    .map((one) => ({ ...one, node }));
}

function writtenOn(node: NodeEvidence): readonly Written[] {
  const lacked = driftOn(node).filter(({ change }) => change !== 'removed');
  return (node.wanted.settings ?? [])
    .filter((setting) => !lacked.some((one) => one.document === setting.document && isWithinSetting(setting, one)))
    .map((setting) => ({ ...setting, node: node.name }));
}

function changedObjects(problem: Problem, { changedObjects: all = [] }: Evidence): readonly ChangedObject[] {
  const [{ rule, objects = rule.objects }] = problem;
  if (objects === undefined) return [];

  const belongs = ({ object, addon }: ChangedObject): boolean => {
    if (addon === undefined) return partsOf(problem).some(({ names }) => names.test(object));
    return objects.of === undefined ? wordsOf(problem).includes(addon.product) : objects.of === addon.name;
  };

  return all.filter(
    (one) => belongs(one) && (one.editedBy === undefined || objects.kinds.includes(one.object.replace(/ .*/, ''))),
  );
}

/** True if the record proves that the file was edited there, so that the node still has the value that it had. */
export function isPending({ node, document, path }: Drift, { pending }: Evidence): boolean {
  return pendingOn(pending, node).settings.some((one) => one.document === document && one.path === path);
}

/** The record is in Kubernetes. Without it, any value that the file asks for may be an edit that no node has run, and that may be fatal. */
export function mayBeUnsent(difference: Drift, evidence: Evidence): boolean {
  if (evidence.whyNoKubernetes === undefined) return isPending(difference, evidence);

  return difference.change !== 'removed' && !needsPrune(difference);
}
