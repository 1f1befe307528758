/**
 * Wipes a whole cluster. Workers go first, since their Talos API depends on the control planes. One control plane follows, which etcd
 * survives. Quorum is given up only after those wipes are confirmed.
 */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { enablesKubeSpan } from '../../observe/facts/rotation.ts';
import { isTarget } from '../../observe/inventory/inventory.ts';
import type { FoundMachine } from '../../providers/proxmox/machines.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { isVolumeOf } from '../../talos/volume-ids.ts';
import { confirmText, destroyConsent } from '../core/consent/consent.ts';
import { requestConsent, configOf, type Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { planVmPreparation } from '../vms/index.ts';
import { planSystemVolumeWipe } from '../volumes/index.ts';
import { planReset } from './plan-reset.ts';
import {
  addAfterExistingSteps,
  isForgotten,
  wipeTargets,
  planUnreachableMachine,
  checkReachableAfterWipe,
  classifyMachine,
  type Teardown,
} from './plan-teardown.ts';
import { removeRebuildMarks } from './steps/await-machine.ts';
import { ownVm, planVmWipe } from './teardown-vm.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export interface ClusterTeardown extends Teardown {
  /** Workers that are not wiped. */
  readonly keep: readonly string[];
}

/** Plans the wipes of the cluster's machines. Adds no step if none has cluster data left. */
export function planClusterTeardown(draft: Draft, work: ClusterTeardown): void {
  const { cluster } = draft.input;
  refuseKeptControlPlanes(draft, work.keep);
  const nodes = cluster.nodes.filter(({ name }) => !work.keep.includes(name));
  const states = new Map(nodes.map((node) => [node, classifyMachine(draft, node, work)]));
  const unseen = nodes.filter((node) => states.get(node) === 'unseen');

  // A worker does not open its API while no control plane runs, so waiting would not help.
  const hasPlanes = nodes.some((node) => node.role === 'controlplane' && states.get(node) !== 'empty');
  const left = unseen.filter(
    (node) =>
      isSilent(draft, node) &&
      (work.off || !hasPlanes || (ownVm(draft, node) === undefined && isForgotten(draft, node.name))),
  );
  draft.findings.push(...left.map(notWipedFinding));
  for (const node of unseen.filter((one) => !left.includes(one)))
    planUnreachableMachine(draft, node, work, skipMachineHint(node, work));
  const used = nodes.filter((node) => states.get(node) === 'used');
  const halfWiped = nodes.filter((node) => states.get(node) === 'half-wiped');

  if (draft.steps.length + used.length + halfWiped.length > 0) {
    refuseUnlisted(draft);
    requestConsent(draft, destroyConsent(cluster.name));
  }

  for (const node of used)
    if (ownVm(draft, node) !== undefined) planVmPreparation(draft, node.name, work.isRebuilt ? 'replace' : 'delete');
  if (used.length > 0) planUnmarking(draft);

  for (const [index, wave] of wavesOf(used).entries()) {
    const args = { givesUpQuorum: true, ...(index === 2 && { isLast: true }) };
    addAfterExistingSteps(draft, () => wave.forEach((node) => planWipe(draft, node, work)), args);
  }

  addAfterExistingSteps(draft, () => halfWiped.forEach(({ name }) => planSystemVolumeWipe(draft, name)));
}

function planUnmarking(draft: Draft): void {
  const nodes = draft.input.observation.nodes.flatMap(({ node, facts }) =>
    valueOf(facts.config)?.rebuiltFor ? node : [],
  );
  if (nodes.length === 0) return;

  removeRebuildMarks.add(draft, {
    args: { nodes },
    because: 'an earlier rebuild has not finished',
    impact: 'live',
    waitsFor: draft.steps.map(({ id }) => id),
    waitingFor: 'the rebuild marks to be removed',
    estimateMs: ESTIMATES_MS.apply,
  });
}

function isSilent({ inventory }: Draft, { name }: NodeSpec): boolean {
  return inventory.binding(name).seen.reached.kind === 'unreachable';
}

function skipMachineHint({ name, role }: NodeSpec, { isRebuilt }: Teardown): string {
  const forget = `If the machine is gone for good, add ${confirmText([`forget:${name}`])}.`;
  return isRebuilt && role === 'worker' ? `\`--keep ${shellWord(name)}\` preserves its data. ${forget}` : forget;
}

/** Groups the nodes into waves, with bare metal before VMs because it takes longer. */
function wavesOf(nodes: readonly NodeSpec[]): readonly (readonly NodeSpec[])[] {
  const sorted = nodes.toSorted(
    (one, other) => Number(one.proxmox !== undefined) - Number(other.proxmox !== undefined),
  );
  const planes = sorted.filter(({ role }) => role === 'controlplane');
  const first = planes.length >= 3 ? planes.slice(0, 1) : [];
  return [sorted.filter(({ role }) => role === 'worker'), first, planes.slice(first.length)];
}

function planWipe(draft: Draft, node: NodeSpec, work: Teardown): void {
  checkReachableAfterWipe(draft, node, work);
  const machine = ownVm(draft, node);
  if (machine !== undefined) return planVm(draft, node, machine, work);

  const { seen } = draft.inventory.target(node.name);
  planReset(draft, {
    node: node.name,
    what: wipeTargets(node, seen, work),
    graceful: false,
    off: work.off,
    mustAnswer: true,
    endsCluster: true,
  });
  draft.findings.push(...keptVolumes(draft, node, work));
}

/** Resets a KubeSpan node first. Otherwise the discovery service would list its old and new identities with the same address. */
function planVm(draft: Draft, node: NodeSpec, machine: FoundMachine, work: Teardown): void {
  const { name } = node;
  const binding = draft.inventory.binding(name);
  if (!isTarget(binding) || !enablesKubeSpan(configOf(draft, name))) return planVmWipe(draft, node, machine, work);

  const what = wipeTargets(node, binding.seen, { ...work, wholeDisk: false });
  // Do not power off a VM under Proxmox HA, which would start it again.
  planReset(draft, {
    node: name,
    what,
    graceful: false,
    off: machine.isHaManaged !== true,
    mustAnswer: true,
    endsCluster: true,
  });
  planVmWipe(draft, node, machine, { ...work, hasLeft: true, waitsFor: draft.steps.slice(-1).map(({ id }) => id) });
}

function refuseKeptControlPlanes({ input: { cluster }, inventory }: Draft, keep: readonly string[]): void {
  for (const name of keep)
    if (inventory.binding(name).spec.role === 'controlplane')
      throw new IchorError('invalid-input', `${name} is a control plane, and only workers can be kept`, {
        hint: `The etcd data on a kept control plane would bring the old ${cluster.name} back. \`ichor rebuild --node NODE\` rebuilds one machine.`,
      });
}

/** Refuses if unlisted machines are running: they would keep the cluster's keys and any etcd data, and compete with a new cluster. */
function refuseUnlisted(draft: Draft): void {
  const { input, inventory } = draft;
  const running = inventory.runningUnlisted;
  if (running.length > 0)
    throw new IchorError(
      'refused',
      `${input.cluster.name} also runs on ${running.join(', ')}, which ${input.cluster.file} does not describe`,
      {
        hint: `${NOTHING_CHANGED} Add each of these nodes to the cluster file, or remove it with \`ichor remove NODE\`.`,
      },
    );

  for (const { name } of inventory.unlisted.filter(({ member }) => member !== undefined)) {
    const loss = `${name} is an etcd member that is not in the file, so Ichor does not wipe it. Never boot that machine from its old disk again`;
    requestConsent(draft, { action: 'forget', subject: name, loss, need: 'required' });
  }
}

function notWipedFinding(node: NodeSpec): Finding {
  return findingAboutNode(node, {
    ...byRule('not-wiped'),
    message: `${node.name} does not answer, so this run does not wipe it`,
    hint: "Unless an earlier run has wiped this machine, its disk has the cluster's keys and data.",
  });
}

function keptVolumes({ inventory }: Draft, node: NodeSpec, { wholeDisk }: Teardown): readonly Finding[] {
  const { facts } = inventory.binding(node.name).seen;
  const system = valueOf(facts.systemDisk)?.devPath;
  const ids = (valueOf(facts.volumes) ?? []).flatMap(({ id, disk }) =>
    isVolumeOf(id, 'user', 'raw', 'existing') && disk !== undefined && !(wholeDisk && disk === system) ? id : [],
  );
  if (ids.length === 0) return [];

  const message = `the data in the ${ids.length === 1 ? 'volume' : 'volumes'} ${ids.join(', ')} stays on ${node.name}`;
  return [{ ...byRule('volumes-stay'), message, node: node.name }];
}
