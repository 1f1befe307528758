/** Plans the post-wipe `apply` while the machines still have their data, so that any obstacle prevents the wipe. */
import { IchorError } from '../../base/errors.ts';
import { declaredVolumes } from '../../images/disks/volume-documents.ts';
import {
  NO_ETCD_HERE,
  nodeIn,
  read,
  unread,
  valueOf,
  type NodeFacts,
  type NodeObservation,
  type Observation,
} from '../../observe/facts/observation.ts';
import { isLocked } from '../../observe/facts/volumes.ts';
import type { Finding } from '../../spec/finding.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { installAddon, withoutRepeatedFailures } from '../add-ons/index.ts';
import { planCluster } from '../apply/index.ts';
import { nextMedium } from '../bring-up/index.ts';
import { consentsOf } from '../core/plan/invariants.ts';
import { barringFindings, subplanForNodes, type Plan, withoutSteps } from '../core/plan/plan.ts';
import { publishConsents } from '../core/plan/pulled-images.ts';
import { configOf, requestConsent, fleetOf, type Draft, type PlanInput } from '../core/step/draft.ts';
import type { Step, Texts } from '../core/step/step.ts';
import { newerReleaseFindings, upgrade, upgradeNoteFindings } from '../talos-upgrade/index.ts';
import { buildAnew, nextInstallFindings, nextMediumFindings, resetNode } from '../teardown/index.ts';
import { replaceSystemDisk } from '../vms/index.ts';
import { installDiskMoved, lockedFinding, volumeNeeds } from '../volumes/index.ts';
import { findingsAboutSteps } from '../core/plan/consequences.ts';
import { predictsFailure, RULES } from '../../reference/rules/rules.ts';
import { outcomeOf, traitsOf } from '../core/step/step-kind.ts';
import { volumesWithoutRoom } from './room-after-wipe.ts';
import { gainedDefaultFindings } from './gained-defaults.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

const WIPED = 'it is wiped';

/** Plans the `apply` that will follow the wipes. `only` names the node if just one is rebuilt. */
export function planAfterWipes(input: PlanInput, wipes: readonly Step[], only: string | undefined): Plan {
  const plan = planCluster({ ...input, observation: observationAfterWipes(input, wipes, only) });
  return only === undefined ? plan : withoutAddonUpdates(subplanForNodes(plan, new Set([only])));
}

/** The plan for rebuilding one node shows no add-ons, so their updates are left to `apply`. */
export function withoutAddonUpdates(plan: Plan): Plan {
  const updated = plan.steps.map(traitsOf).flatMap(({ addon }) => (addon?.isUpdate === true ? addon.name : []));
  if (updated.length === 0) return plan;

  return {
    ...plan,
    steps: withoutSteps(plan.steps, ({ args }) => !updated.some((name) => args['addon'] === name)),
    consents: (plan.consents ?? []).filter(({ subject }) => !updated.some((name) => subject === `addon/${name}`)),
  };
}

/**
 * Adds the step that announces the new cluster or node, and the consents that the build will need. Returns the warnings about the build's
 * steps, and the release notes for its upgrades. Throws if the build has an error.
 */
export function announceBuild(draft: Draft, only: string | undefined): readonly Finding[] {
  const { input, steps } = draft;
  const plan = planAfterWipes(input, steps, only);
  const ofInstalls = input.cluster.nodes.flatMap((node) => nextInstallFindings(draft, node));

  // These come from the running node, so they know more than the plan for a predicted one.
  const isToldAlready = (one: Finding): boolean =>
    ofInstalls.some(({ rule, node }) => rule === one.rule && node === one.node);
  const errors = [
    ...ofInstalls.filter(({ severity }) => severity === 'error'),
    ...barringFindings(plan)
      .filter((one) => (only === undefined || one.node === only) && !isToldAlready(one))
      .map((one) => wordedBeforeWipe(draft, one)),
    ...input.cluster.nodes.flatMap((node) => unfitVolumes(draft, node)),
  ];
  if (errors.length > 0) throw refusalFor(errors);

  const observation = observationAfterWipes(input, steps, only);
  const rules = { cluster: fleetOf(input), observation, confirmed: new Set<string>() };
  for (const consent of plan.steps.flatMap((step) => consentsOf(step, rules))) requestConsent(draft, consent);
  draft.consents.push(...publishConsents(input, [...steps, ...plan.steps]));
  const node = input.cluster.nodes.find(({ name }) => name === only) ?? controlPlanes(input.cluster)[0];
  const upgrades = upgrade.among(plan.steps).map((step) => step.node);
  const installs = only === undefined ? installAddon.among(plan.steps) : [];
  buildAnew.add(draft, {
    node: only,
    args: {
      talos: node?.talos ?? '',
      kubernetes: node?.kubernetes ?? '',
      upgrades: upgrades.length > 0 ? upgrades : undefined,
      ...chartArguments(installs),
    },
    facts: installs.flatMap(({ facts }) => facts),
    because: 'the last phase of a rebuild is `ichor apply`',
    waitsFor: steps.map(({ id }) => id),
    waitingFor: 'the next plan',
    estimateMs: plan.estimateMs,
  });
  const rebuilt = input.cluster.nodes.filter(({ name }) => (only ?? name) === name);
  const found = [
    ...findingsAboutSteps(plan, { ...input, observation }),
    ...[...plan.findings, ...(plan.accepted ?? [])].filter(
      ({ addon, rule }) => addon !== undefined || predictsFailure(RULES.get(rule)),
    ),
  ].filter(({ stops }) => stops === undefined || plan.steps.some(({ id }) => stops.includes(id)));
  const warnings = input.cluster.bootstrap === undefined ? withoutRepeatedFailures(found) : found;

  return [
    // A failure of the build stops the wipes.
    ...warnings.map((one) => (one.stops === undefined ? one : { ...one, stops: steps.map(({ id }) => id) })),
    ...ofInstalls,
    ...nextMediumFindings(draft),
    ...plan.findings.filter((one) => one.rule === 'installer-signature' && !isToldAlready(one)),
    ...upgradeNoteFindings(input, new Map(rebuilt.map(({ name, talos }) => [name, talos])), only === undefined),
    ...newerReleaseFindings(input),
    ...gainedDefaultFindings(input, plan.steps),
  ];
}

/** A node that still runs does not wait in its boot medium yet, and can still be wiped, so the warnings about those say it better. */
function wordedBeforeWipe(draft: Draft, error: Finding): Pick<Finding, 'message' | 'hint'> {
  const { cluster, observation } = draft.input;
  const node = cluster.nodes.find(({ name }) => name === error.node);
  const observed = nodeIn(observation, error.node ?? '');
  if (node === undefined || observed?.reached.kind !== 'secure') return error;

  if (error.rule === 'already-installed')
    return installDiskMoved(cluster, { node, observed, config: configOf(draft, node.name) })[0] ?? error;

  return nextMediumFindings(draft).find((one) => one.rule === error.rule && one.node === node.name) ?? error;
}

function refusalFor(errors: readonly Pick<Finding, 'message' | 'hint'>[]): IchorError {
  const reasons = errors.map(({ message }) => message).join('; ');
  const hints = [...new Set(errors.flatMap(({ hint }) => hint ?? []))].join(' ');

  return new IchorError('refused', `the rebuild would fail after the wipe: ${reasons}`, {
    hint: `${NOTHING_CHANGED} ${hints}`.trim(),
  });
}

function chartArguments(installs: readonly Step[]): { readonly charts?: Texts; readonly origins?: Texts } {
  const charts = installs.flatMap((step) => outcomeOf(step).charts ?? []);
  if (charts.length === 0) return {};
  return { charts: charts.map(({ title }) => title), origins: charts.map(({ origin }) => origin) };
}

/**
 * Finds surviving volumes that are locked, differ from the file or leave no room for a new one. This must happen now, since a node in
 * maintenance mode does not list its volumes.
 */
function unfitVolumes({ input, steps }: Draft, node: NodeSpec): readonly Pick<Finding, 'message' | 'hint'>[] {
  const isOwn = (step: Step): boolean => step.node === node.name;
  const reset = resetNode.among(steps).find(isOwn)?.args;
  const lostDisks = reset?.lostDisks ?? replaceSystemDisk.among(steps).find(isOwn)?.args.lostDisks;
  const seen = nodeIn(input.observation, node.name);
  if (seen === undefined || lostDisks === undefined) return [];

  const declared = declaredVolumes(input.rendered.get(node.name)?.config ?? '');
  const unfit = volumeNeeds(node, seen, declared).flatMap(({ volume: { id }, present, change }) => {
    const isLost = lostDisks.includes(present?.disk ?? '') || reset?.lostVolumes.includes(id) === true;
    if (!isLost && present !== undefined && isLocked(present)) return lockedFinding(node, present);

    // A directory is erased with EPHEMERAL.
    if (isLost || present?.type === 'directory' || change?.kind !== 'destroys') return [];

    return {
      message: `${node.name} keeps the volume ${id}, which differs from the file (${change.reasons.join('; ')})`,
      hint: 'Run `ichor apply` first, which recreates the volume, or declare the volume as it is.',
    };
  });

  return [...unfit, ...volumesWithoutRoom(node, seen, declared, lostDisks)];
}

function observationAfterWipes(
  { cluster, observation }: PlanInput,
  wipes: readonly Step[],
  only: string | undefined,
): Observation {
  const nodes = observation.nodes.map((seen) => {
    const node = cluster.nodes.find(({ name }) => name === seen.node);
    const isOwn = (step: Step): boolean => step.node === seen.node;
    const reset = resetNode.among(wipes).find(isOwn);
    const replaced = replaceSystemDisk.among(wipes).find(isOwn);
    if (node !== undefined && replaced !== undefined) return withNewDisk(node, seen, replaced.args);
    if (node !== undefined && reset !== undefined)
      return inMaintenance(node, seen, reset.args, nextMedium({ observation }, node));
    if (only !== undefined) return seen;

    return { ...seen, facts: { ...seen.facts, kubernetesNode: unread<never>(WIPED) } };
  });
  if (only !== undefined) return { ...observation, nodes };

  return { v: 1, at: observation.at, nodes, kubernetes: unread(WIPED), cniInGit: observation.cniInGit };
}

/** Predicts a VM's state after its disk is replaced. If it is unreachable or its hardware also changes, it is treated as not yet created. */
function withNewDisk(
  node: NodeSpec,
  seen: NodeObservation,
  { host, vmid, lostDisks = [] }: { readonly host: string; readonly vmid: number; readonly lostDisks?: Texts },
): NodeObservation {
  const machine = valueOf(seen.facts.virtualMachine);
  if (lostDisks.length > 0 && machine?.kind === 'there' && machine.differences.length === 0)
    return inMaintenance(node, seen, { lostDisks, lostVolumes: [], systemDisk: true });

  const facts = {
    ...withAllFactsUnread(seen.facts),
    virtualMachine: read({ kind: 'absent', host, vmid } as const, WIPED),
  };

  return { node: node.name, reached: { kind: 'unreachable', tried: [], code: 'unreachable', why: WIPED }, facts };
}

function withAllFactsUnread(facts: NodeFacts): NodeFacts {
  return { ...facts, ...Object.fromEntries(Object.keys(facts).map((name) => [name, unread(WIPED)])) };
}

function inMaintenance(
  node: NodeSpec,
  { reached, facts }: NodeObservation,
  args: { readonly lostDisks: Texts; readonly lostVolumes: Texts; readonly systemDisk: boolean },
  medium = node.boot.media?.talos,
): NodeObservation {
  const { identity, links, talos, schematic, extensions, kernelArgs, systemDisk, virtualMachine } = facts;
  const disks = (valueOf(facts.disks) ?? []).map(({ foreign, ...disk }) => {
    if (args.lostDisks.includes(disk.devPath)) return { ...disk, contents: [] };
    const contents = disk.contents.filter((label) => !args.lostVolumes.includes(label));
    return { ...disk, contents, foreign };
  });
  const booted = args.systemDisk
    ? { talos: read(medium ?? node.talos, WIPED), systemDisk: read(null, WIPED) }
    : { talos, schematic, extensions, kernelArgs, systemDisk };

  return {
    node: node.name,
    reached: { kind: 'maintenance', address: 'address' in reached ? reached.address : '' },
    facts: {
      ...withAllFactsUnread(facts),
      ...booted,
      identity,
      links,
      ...(facts.pciDevices !== undefined && { pciDevices: facts.pciDevices }),
      virtualMachine,
      ...(facts.secureBoot !== undefined && { secureBoot: facts.secureBoot }),
      disks: read(disks, WIPED),
      etcd: node.role === 'worker' ? unread(NO_ETCD_HERE) : read({ kind: 'none', service: 'not started' }, WIPED),
    },
  };
}
