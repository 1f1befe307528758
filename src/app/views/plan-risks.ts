/** Summarises a plan's risks: erased data, irreversible changes and downtime, with the consents and gates that guard them. */
import { roughDuration } from '../../base/duration.ts';
import { majorityOf } from '../../base/majority.ts';
import { groupBy } from '../../base/node-names.ts';
import { shellWord } from '../../base/shell-word.ts';
import {
  checkGates,
  isDisruption,
  lacksSeveralConsents,
  outcomeOf,
  pendingDifferences,
  skippedGates,
  traitsOf,
  withoutCover,
  withoutNodeName,
  consentToken,
  consentTokens,
  type PlannedConsent,
  type Step,
  erasedClaimsOf,
  type ErasedBackup,
} from '../../lifecycle/core/index.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import { etcdOf } from '../../observe/inventory/etcd.ts';
import type { Finding, Outage } from '../../spec/finding.ts';
import { type ObjectGate, controlPlanes, wantedIp, type Gate } from '../../spec/model.ts';
import { withNodes, type PlanViewInput } from './plan-view-input.ts';
import { summarizeContents } from '../../images/disks/foreign.ts';
import { shownArgument } from '../../talos/settings/shown.ts';
import { downSteps, downtimes, isApiOutage, lossText } from './plan-outages.ts';
import { oldText } from '../../backup/names.ts';
import { laterStages } from './plan-stages.ts';

const IRREVERSIBLE_RULES: ReadonlySet<string> = new Set(['etcd-no-way-back', 'config-no-way-back']);
const OUTAGE_RULE = 'endpoint-gap';
/** Above this many `--confirm` values, a pattern is shown instead. The refusal still lists them all. */
const MAX_LISTED_CONSENTS = 3;

/** True for findings that a non-empty plan shows in its own summary. */
export function isRisk({ rule }: Finding): boolean {
  return IRREVERSIBLE_RULES.has(rule) || rule === OUTAGE_RULE;
}

export interface Erasure {
  /** `cluster` stands for data of no single node. */
  readonly nodes: readonly string[];
  readonly losses: readonly string[];
  /** The `--confirm` flag that is missing, unless a question follows. */
  readonly flag: string | undefined;
  readonly isConfirmed: boolean;
}

export interface ConsentRow {
  /** The `--confirm` flag or the consent. */
  readonly label: string;
  readonly text: string;
}

export interface GateRow {
  readonly name: string;
  /** Empty if the gate is skipped. */
  readonly parts: readonly GatePart[];
}

export interface GatePart {
  readonly role: 'check' | 'before' | 'after';
  readonly text: string;
}

export interface NodeOutage {
  readonly nodes: readonly string[] | 'each';
  readonly when: string;
}

export interface Outages {
  readonly ofNodes: readonly NodeOutage[];
  readonly others: readonly Outage[];
  /** The effect on the Kubernetes API, if it is certain. */
  readonly api: { readonly staysAvailable: boolean; readonly text: string } | undefined;
}

export interface Risks {
  readonly erased: readonly Erasure[];
  readonly irreversible: readonly string[];
  readonly outages: Outages;
  readonly before: readonly string[];
  readonly gates: readonly GateRow[];
  readonly missingConsents: readonly ConsentRow[];
  readonly givenConsents: readonly ConsentRow[];
}

export function risksOf(input: PlanViewInput): Risks {
  return {
    erased: erasedRows(input),
    irreversible: irreversible(input),
    outages: outagesOf(input),
    before: declaredTexts(input, 'before'),
    gates: gateRows(input),
    missingConsents: consentRows(input, false),
    givenConsents: consentRows(input, true),
  };
}

function declaredTexts(input: PlanViewInput, part: 'before' | 'irreversible'): readonly string[] {
  const texts = input.plan.steps.flatMap((step) => {
    const text = outcomeOf(step)[part];
    return text === undefined ? [] : { text, node: step.node };
  });
  return withNodes(input, texts);
}

function erasedRows(input: PlanViewInput): readonly Erasure[] {
  const ofSteps = input.plan.steps.flatMap((step) => {
    const { erases = [] } = outcomeOf(step);
    const text = summarizeContents(erases)
      .map((loss) => withoutNodeName(loss, step.node))
      .concat(erasedClaimsOf(step).map(({ claim, backup }) => `PVC ${claim} (${backupText(backup, input.plan)})`))
      .join('\n');
    return text === '' ? [] : { node: step.node ?? 'cluster', text, consents: erasuresOf(input, step) };
  });
  const further = erasuresWithoutStep(input).map((consent) => {
    const { node = 'cluster', loss } = consent;
    return { node, text: consent.erases ?? loss, consents: [consent] };
  });
  const overwritten = input.plan.steps.flatMap((step) => {
    const { overwrites } = outcomeOf(step);
    return typeof overwrites === 'string' ? { node: step.node ?? 'cluster', text: overwrites, consents: [] } : [];
  });
  const losses = [...ofSteps, ...further, ...overwritten];
  const keyOf = ({ text, consents }: (typeof losses)[number]): string => `${consents.every(isConsentGiven)} ${text}`;

  return [...groupBy(losses, keyOf).values()].map((alike) => {
    const consents = alike.flatMap((loss) => loss.consents);
    const missing = consents.filter((consent) => !isConsentGiven(consent));

    return {
      nodes: alike.map(({ node }) => node),
      losses: alike[0].text.split('\n'),
      flag: missing.length === 0 || isAsked(input, missing) ? undefined : confirmFlagFor(missing),
      isConfirmed: consents.length > 0 && missing.length === 0,
    };
  });
}

function backupText(backup: ErasedBackup, { createdAt }: PlanViewInput['plan']): string {
  if (typeof backup === 'number') return `backup ${oldText(createdAt - backup)}`;

  return { first: 'backed up first', none: 'no known backup', unknown: 'backups not listed' }[backup];
}

/**
 * Returns the consents for the data that a step erases. Excludes consents that share the `--confirm` value but cover a different loss, such as
 * losing the only etcd voter.
 */
function erasuresOf({ plan: { consents = [] } }: PlanViewInput, step: Step): readonly PlannedConsent[] {
  const { destroys: losses = [], confirm = [] } = traitsOf(step).destroys ?? {};
  const subjects = [confirm].flat();
  return consents.filter(
    (one) => one.action === 'erase' && subjects.includes(one.subject) && one.erases === losses.join(', '),
  );
}

/** Erase consents that belong to no step of this plan: a VM's data disks, and data that a later planning round erases. */
function erasuresWithoutStep(input: PlanViewInput): readonly PlannedConsent[] {
  const { steps, consents = [] } = input.plan;
  const listed = new Set(steps.flatMap((step) => erasuresOf(input, step)));
  return consents.filter(
    (one) => one.action === 'erase' && one.need === 'required' && one.erases !== undefined && !listed.has(one),
  );
}

/** The consents whose loss is in the table of erased data. */
export function listedErasures(input: PlanViewInput): ReadonlySet<PlannedConsent> {
  return new Set([...input.plan.steps.flatMap((step) => erasuresOf(input, step)), ...erasuresWithoutStep(input)]);
}

function isAsked({ willAsk }: PlanViewInput, consents: readonly PlannedConsent[]): boolean {
  return willAsk === true && consents.every((one) => one.need !== 'override' && !isConsentGiven(one));
}

function isConsentGiven({ givenAs }: PlannedConsent): boolean {
  return givenAs !== undefined;
}

/** Builds the `--confirm` flag. If the user gave a consent by its specific value, shows that value instead of the broader one that covers it. */
function confirmFlagFor(planned: readonly PlannedConsent[]): string {
  const consents = planned.map((one) =>
    isConsentGiven(one) && one.givenAs !== one.coveredBy ? withoutCover(one) : one,
  );
  const words = consentTokens(consents);
  const patterns = consents.map(
    (one) => one.coveredBy ?? (one.node ? consentToken(one).replace(`:${one.node}`, ':NODE') : consentToken(one)),
  );

  return `--confirm ${(words.length <= MAX_LISTED_CONSENTS ? words : [...new Set(patterns)]).map(shellWord).join(',')}`;
}

/**
 * Builds the rows for either the given or the missing consents. A loss gets no row if it stands elsewhere: in the table of erased data, in the
 * question that follows, beside the change that waits for it, as a step, or among the outages.
 */
function consentRows(input: PlanViewInput, areGiven: boolean): readonly ConsentRow[] {
  const { plan, isVerbose } = input;
  const shown = (plan.consents ?? []).filter((one) => isConsentGiven(one) === areGiven);
  if (areGiven && isVerbose === true)
    return shown.map((one) => ({
      label: `${consentToken(one)}${one.givenAs === consentToken(one) ? '' : ` (given as ${one.givenAs})`}`,
      text: one.loss,
    }));

  const erasures = listedErasures(input);
  const awaited = new Set(pendingDifferences(plan).flatMap(({ confirm = [] }) => confirm));
  const listsOffers = !areGiven && (lacksSeveralConsents(plan) || shown.some(({ action }) => action === 'remove'));
  const hasRow = (one: PlannedConsent): boolean => {
    if (erasures.has(one) || isAsked(input, [one])) return false;
    if (one.need === 'optional') return listsOffers && !awaited.has(consentToken(one));
    return !(areGiven && isApiOutage(one) && downSteps(input).some(({ node }) => node === one.node));
  };
  const lossOf = (one: PlannedConsent): string =>
    one.node === undefined ? one.loss : lossText(input, one).replace(one.node, 'NODES');

  return [...groupBy(shown.filter(hasRow), lossOf)].map(([text, alike]) => ({
    label: confirmFlagFor(alike),
    text: withNodes(
      input,
      alike.map(({ node }) => ({ text, node })),
    ).join(''),
  }));
}

function irreversible(input: PlanViewInput): readonly string[] {
  const { findings, consents = [] } = input.plan;
  const own = findings.filter(
    ({ rule, message }) => IRREVERSIBLE_RULES.has(rule) && !consents.some(({ loss }) => loss === message),
  );
  const declared = declaredTexts(input, 'irreversible');

  return [
    ...(declared.length === 0 ? [] : [declared.join('; ')]),
    ...own.flatMap(({ message, hint }) => [message, hint ?? []].flat()),
  ];
}

function outagesOf(input: PlanViewInput): Outages {
  const { plan, cluster } = input;
  // The consent that is still missing says this outage.
  const stated = plan.consents?.find((one) => isApiOutage(one) && !isConsentGiven(one))?.node;
  const down = downSteps(input).filter(({ node }) => node !== stated);
  const outages = downtimes(input).filter(({ node }) => node !== stated);
  const ofNodes = [...groupBy(outages, ({ ms }) => ms)].map(([ms, alike]): NodeOutage => {
    const names = alike.map(({ node }) => node);
    if (ms !== Infinity && names.length > 1 && names.length === cluster.nodes.length)
      return { nodes: 'each', when: `for about ${roughDuration(ms)}` };

    const isRemoved = names.every((name) =>
      plan.steps.some((step) => step.node === name && traitsOf(step).deletesNode),
    );
    if (ms === Infinity && isRemoved) return { nodes: names, when: 'permanently' };

    const when =
      ms === Infinity ? 'until reinstalled' : `for about ${roughDuration(ms)}${names.length > 1 ? ' each' : ''}`;
    return { nodes: names, when };
  });

  const scope = laterStages(input).length > 0 ? 'in this stage ' : '';
  const gaps = plan.findings.flatMap(({ outage }) => (outage ? { ...outage, when: `${scope}${outage.when}` } : []));
  const others = [...declaredOutages(input), ...gaps];
  const hasOutages = ofNodes.length + others.length > 0;

  return { ofNodes, others, api: hasOutages ? apiEffect(input, down, gaps.length > 0) : undefined };
}

function declaredOutages(input: PlanViewInput): readonly Outage[] {
  const declared = input.plan.steps.flatMap((step) => {
    const { unavailable } = outcomeOf(step);
    return unavailable ? { text: unavailable.what, when: unavailable.when, node: step.node } : [];
  });

  return [...groupBy(declared, ({ when }) => when)].flatMap(([when, alike]) =>
    withNodes(input, alike).map((what) => ({ what, when })),
  );
}

/** Describes the plan's effect on the Kubernetes API. Undefined if there is nothing certain to say. */
function apiEffect(
  { plan, cluster, observation }: PlanViewInput,
  down: readonly Step[],
  hasGaps: boolean,
): Outages['api'] {
  const planes = controlPlanes(cluster).filter(({ name }) => down.some(({ node }) => node === name));
  const { size, voters } = etcdOf(observation);
  const [first] = planes;
  if (first === undefined) return undefined;
  if (size === 1)
    return {
      staysAvailable: false,
      text: `${first.name} is the only control plane, so the Kubernetes API is down too`,
    };

  const { host } = cluster.endpoint;
  const addressOf = (name: string): string | undefined => {
    const reached = nodeIn(observation, name)?.reached;
    return reached?.kind === 'secure' ? reached.address : undefined;
  };
  const endpoint = planes.find((node) => [wantedIp(node), addressOf(node.name)].includes(host));
  if (endpoint !== undefined)
    return {
      staysAvailable: false,
      text: `The Kubernetes API at ${host} is down while ${endpoint.name}, the endpoint, is down`,
    };

  const isRoutine = plan.steps.every((step) => {
    const { startsEtcd, leavesCluster } = traitsOf(step);
    return startsEtcd === undefined && leavesCluster !== true && !outcomeOf(step).unavailable;
  });
  const hasSpare = voters.filter(({ healthy }) => healthy).length > majorityOf(size);

  return isRoutine && hasSpare && !hasGaps
    ? { staysAvailable: true, text: 'The Kubernetes API stays available' }
    : undefined;
}

/** Lists the gates, because approving the plan lets their commands run on this computer. */
function gateRows({ plan, cluster, observation, confirmed = new Set() }: PlanViewInput): readonly GateRow[] {
  if (!plan.steps.some((step) => isDisruption(step, observation) || step.kind === checkGates.kind)) return [];

  const isSkipped = skippedGates(confirmed);
  return (cluster.gates ?? []).map((gate) => ({ name: gate.name, parts: isSkipped(gate.name) ? [] : gateParts(gate) }));
}

/** Describes a gate, hiding URL credentials, queries and the values of arguments such as `--token=`. */
function gateParts(gate: Gate): readonly GatePart[] {
  const command = (words: readonly string[]): string =>
    words.map((word) => shellWord(shownArgument(word.replace(/(?<=:\/\/)[^/\s]*@/, '')))).join(' ');
  const url = 'http' in gate ? new URL(gate.http) : undefined;
  const part = (role: GatePart['role'], text: string | undefined): readonly GatePart[] =>
    text === undefined ? [] : [{ role, text }];

  return [
    ...part('check', url && `GET ${url.origin}${url.pathname}`),
    ...part('check', 'command' in gate ? command(gate.command) : undefined),
    ...part('check', 'object' in gate ? objectGateText(gate.object) : undefined),
    ...part('before', gate.before && command(gate.before)),
    ...part('after', gate.after && command(gate.after)),
  ];
}

function objectGateText({ kind, namespace, name, labels = {}, condition }: ObjectGate): string {
  const selector = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
  return [
    name === undefined ? `every ${kind}` : `${kind} ${name}`,
    ...(namespace === undefined ? [] : [`in ${namespace}`]),
    ...(selector.length === 0 ? [] : [`with ${selector.join(',')}`]),
    `has ${condition}`,
  ].join(' ');
}
