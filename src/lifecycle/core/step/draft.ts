/** Holds a plan under construction. It collects steps, and fills in their ids, reasons and digests. */
import { canonicalJson } from '../../../observe/machine-config/digest.ts';
import { valueOf, type FactName, type NodeObservation, unread } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import type { FactDigest, Impact, Step } from './step.ts';
import type { WantedImage } from '../../../images/drift.ts';
import type { Cluster } from '../../../spec/model.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Digest } from '../../../observe/machine-config/digest.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';
import type { Finding } from '../../../spec/finding.ts';
import { identify, type Inventory } from '../../../observe/inventory/inventory.ts';
import {
  consentToken,
  type Confirmed,
  type Consent,
  type ConsentAction,
  type ConsentToken,
} from '../consent/consent.ts';
import type { Fleet, MachineSpec } from '../../../observe/facts/machine-spec.ts';
import type { HeldEdit } from '../plan/held-edits.ts';
import type { ListedBackup } from '../../../backup/names.ts';
import type { ConsentOffer } from '../../../spec/finding.ts';
import { confirmFlag, consentReason } from '../consent/offer.ts';

export interface Draft {
  readonly input: PlanInput;
  readonly inventory: Inventory;
  /** Nodes for which nothing may be planned. */
  readonly barred: Set<string>;
  readonly steps: Step[];
  readonly differences: NodeDifference[];
  readonly findings: Finding[];
  /** The consents that shape the plan. A step's own consents are derived from its traits. */
  readonly consents: Consent[];
}

export function draftOf(input: PlanInput): Draft {
  const inventory = identify(input.cluster, input.observation, input.admitted);
  return { input, inventory, barred: new Set(), steps: [], differences: [], findings: [], consents: [] };
}

/** Records the consent in the plan, and returns true if it was given. */
export function requestConsent({ input, consents }: Draft, consent: Consent): boolean {
  const isGiven = input.confirmed?.has(consentToken(consent)) === true;
  if (isGiven || consent.need !== 'override') consents.push(consent);
  return isGiven;
}

/** Records an optional consent for a node, and returns true if it was given. */
export function offerConsent(draft: Draft, action: ConsentAction, node: string, loss: string): boolean {
  return requestConsent(draft, { action, subject: node, node, loss, need: 'optional' });
}

export function fleetOf({ cluster, admitted = [] }: PlanInput): Fleet {
  return { name: cluster.name, limits: cluster.limits, nodes: [...cluster.nodes, ...admitted] };
}

/** A planner supplies these fields of a step. Undefined arguments are dropped. */
export type Sketch<S extends Step> = Outline &
  Pick<S, 'node'> &
  ({} extends S['args'] ? { readonly args?: AllowUndefined<S['args']> } : { readonly args: AllowUndefined<S['args']> });

type AllowUndefined<Args> = { [Key in keyof Args]: {} extends Pick<Args, Key> ? Args[Key] | undefined : Args[Key] };

interface Outline {
  /** Distinguishes steps of the same kind on the same node: `u-data`. */
  readonly item?: string;

  readonly because: string;
  readonly impact?: Impact;
  readonly preconditions?: readonly string[];
  readonly facts?: readonly FactDigest[];
  readonly waitsFor?: readonly string[];
  readonly waitingFor: string;
  readonly estimateMs: number;
}

export function buildStep(
  draft: Draft,
  sketch: Outline & { readonly kind: string; readonly node?: string; readonly args?: object },
): Step {
  const where = sketch.node === undefined ? undefined : draft.input.cluster.originOf(['nodes', sketch.node])?.where;
  const spec = where === undefined ? undefined : `${where.file}:${where.line}:${where.column}`;

  return {
    v: 1,
    id: [sketch.kind, sketch.node, sketch.item].filter((part) => part !== undefined).join('/'),
    kind: sketch.kind,
    node: sketch.node,
    args: Object.fromEntries(Object.entries(sketch.args ?? {}).filter(([, value]) => value !== undefined)),
    reason: { spec, fact: sketch.because },
    impact: sketch.impact ?? 'none',
    preconditions: sketch.preconditions ?? [],
    facts: sketch.facts ?? [],
    waitsFor: sketch.waitsFor ?? [],
    waitingFor: sketch.waitingFor,
    estimateMs: sketch.estimateMs,
  };
}

/** Keeps the ids that are steps of this plan, since finished work need not be waited for. */
export function plannedStepIds(draft: Draft, ids: readonly string[]): readonly string[] {
  return ids.filter((id) => wasPlanned(draft, id));
}

export function wasPlanned(draft: Draft, id: string): boolean {
  return draft.steps.some((step) => step.id === id);
}

/** Returns the node's rendered config, or an empty string if there is none. */
export function configOf({ input }: Draft, node: string): string {
  return input.rendered.get(node)?.config ?? '';
}

export function reachedDigest(draft: Draft, observed: NodeObservation): FactDigest {
  return { path: `nodes/${observed.node}/reached`, digest: draft.input.digest(observed.reached.kind) };
}

/** Digests the facts that a step rests on. A saved plan is stale once one of them differs. */
export function factDigests(
  draft: Draft,
  observed: NodeObservation,
  names: readonly FactName[],
): readonly FactDigest[] {
  return names.map((name) => ({
    path: `nodes/${observed.node}/${name}`,
    digest: draft.input.digest(canonicalJson(valueOf<unknown>(observed.facts[name] ?? unread('absent')) ?? null)),
  }));
}

export interface PlanInput {
  readonly cluster: Cluster;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  /** The image that each node should run. Nodes without an entry are never upgraded. */
  readonly images?: ReadonlyMap<string, WantedImage>;
  readonly observation: Observation;
  readonly now: number;
  readonly digest: Digest;
  /** The nodes named with `--node`. The planner still plans for all nodes. */
  readonly selected?: ReadonlySet<string>;
  /** Observed machines that are not in the file. */
  readonly admitted?: readonly MachineSpec[];
  readonly confirmed?: Confirmed;
  /** True if the secrets were generated for this run, so no machine can have been in this cluster before. */
  readonly hasNewSecrets?: boolean;
  /** Add-ons get samples in place of secrets. */
  readonly isSimulated?: boolean;
  /** The step ids of the saved plan that this run applies. */
  readonly reviewedSteps?: ReadonlySet<string>;
  /** The digests of the settings that each step of that plan sends. */
  readonly reviewedSends?: ReadonlyMap<string, readonly string[]>;
  /** Nobody reviews this plan. */
  readonly isUnattended?: boolean;
  /** The edits that have broken a node, and that this unattended run does not send again. */
  readonly heldEdits?: readonly HeldEdit[];
  /** This says what rendering the bootstrap chain has shown. Only operations that apply the file render it. */
  readonly chainFindings?: readonly Finding[];
  /** The charts of the chain that the plan may install. */
  readonly chainSources?: readonly ChainSource[];
  /** A boot server that shares this run's state has answered. It is read only before the disk of a network-first node is wiped. */
  readonly hasBootServer?: boolean;
  readonly formerData?: FormerData;
}

/** The data that an empty etcd would take the place of. */
export type FormerData =
  | { readonly kind: 'restore'; readonly file: string }
  | { readonly kind: 'backup'; readonly backup: ListedBackup }
  | { readonly kind: 'unknown'; readonly why: string };

export interface ChainSource {
  readonly addon: string;
  readonly version?: string;
  /** The text that follows "from": `commit 1a2b3c4d5e6f in ./`. */
  readonly origin: string;
  /** A keyed digest of the chart, version and values, if they come from Git. */
  readonly digest?: string;
}

export interface NodeDifference {
  readonly node: string;
  readonly differences: readonly ConfigDifference[];
  /** This says why no step resolves these differences. */
  readonly why: string;
  /** The reason clears without the user. */
  readonly isWaiting?: true;
  /** The parts of a `why` that names a consent. */
  readonly offer?: ConsentOffer;
  /** The consents that `why` asks for, if they name nodes. */
  readonly confirm?: readonly ConsentToken[];
  /** Both configs have the same effect: the difference is shown but does not count. */
  readonly isInert?: true;
  /** The setting predates the first apply and is not in the file. It is reported but does not count as drift. */
  readonly wasFound?: true;
  /** The node's config is right but not in effect; `from` is the running value. */
  readonly isNotInEffect?: true;
  /** This says what the consents in `confirm` accept: `it requires a reboot`. `why` says it too. */
  readonly cost?: string;
}

export type PendingReason = Pick<NodeDifference, 'why' | 'isWaiting' | 'offer' | 'confirm' | 'cost'>;

/** Returns the reason of a change that waits for nothing but the consent to this cost. */
export function untilAccepted(confirm: readonly ConsentToken[], cost: string): PendingReason {
  return { ...consentReason`${cost}, which needs your consent: ${confirmFlag(confirm)}`, cost };
}
