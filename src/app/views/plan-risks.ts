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
  erasedBy,
} from '../../lifecycle/core/index.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import { etcdOf } from '../../observe/inventory/etcd.ts';
import type { Finding } from '../../spec/finding.ts';
import { type ObjectGate, controlPlanes, wantedIp, type Gate } from '../../spec/model.ts';
import { namesIn, withNodes, type PlanViewInput } from './plan-view-input.ts';
import { summarizeContents } from '../../images/disks/foreign.ts';
import { shownArgument } from '../../talos/settings/shown.ts';
import { downSteps, downtimes, isApiOutage, lossText } from './plan-outages.ts';

const IRREVERSIBLE_RULES: ReadonlySet<string> = new Set(['etcd-no-way-back', 'config-no-way-back']);
const OUTAGE_RULE = 'endpoint-gap';
/** Above this many `--confirm` values, a pattern is shown instead. The refusal still lists them all. */
const MAX_LISTED_CONSENTS = 3;

/** True for findings that a non-empty plan shows in its own summary. */
export function isRisk({ rule }: Finding): boolean {
  return IRREVERSIBLE_RULES.has(rule) || rule === OUTAGE_RULE;
}

export interface RiskRow {
  /** Nodes, a gate or a flag. Empty in a row that continues the one above. */
  readonly label: string;
  readonly text: string;
  readonly note?: string | undefined;
}

export interface Risks {
  readonly erased: readonly RiskRow[];
  readonly irreversible: readonly string[];
  readonly unavailable: readonly string[];
  readonly before: readonly string[];
  readonly gates: readonly RiskRow[];
  readonly missingConsents: readonly RiskRow[];
  readonly givenConsents: readonly RiskRow[];
}

export function risksOf(input: PlanViewInput): Risks {
  const sentences = (texts: readonly string[]): readonly string[] => texts.map((text) => text.replace(/\.?$/, '.'));
  return {
    erased: erasedRows(input),
    irreversible: sentences(irreversible(input)),
    unavailable: sentences(unavailable(input)),
    before: sentences(risksDeclaredBySteps(input, 'before')),
    gates: gateRows(input),
    missingConsents: consentRows(input, false),
    givenConsents: consentRows(input, true),
  };
}

function risksDeclaredBySteps(input: PlanViewInput, part: 'before' | 'irreversible'): readonly string[] {
  const all = declaredTexts(input, part);
  return all.length === 0 ? [] : [all.join('; ')];
}

export function declaredTexts(
  input: PlanViewInput,
  part: 'before' | 'irreversible' | 'unavailable',
): readonly string[] {
  const texts = input.plan.steps.flatMap((step) => {
    const text = outcomeOf(step)[part];
    return typeof text === 'string' ? { text, node: step.node } : [];
  });
  return withNodes(input, texts);
}

function erasedRows(input: PlanViewInput): readonly RiskRow[] {
  const ofSteps = input.plan.steps.flatMap((step) => {
    const { erases = [] } = outcomeOf(step);
    const text = summarizeContents(erases)
      .map((loss) => withoutNodeName(loss, step.node))
      .join('\n');
    return erases.length === 0 ? [] : { node: step.node ?? 'cluster', text, consents: erasuresOf(input, step) };
  });
  const further = erasuresWithoutStep(input).map((consent) => {
    const { node = 'cluster', loss } = consent;
    return { node, text: erasedBy(consent) ?? loss, consents: [consent] };
  });
  const overwritten = input.plan.steps.flatMap((step) => {
    const { overwrites } = outcomeOf(step);
    return typeof overwrites === 'string' ? { node: step.node ?? 'cluster', text: overwrites, consents: [] } : [];
  });
  const losses = [...ofSteps, ...further, ...overwritten];
  const keyOf = ({ text, consents }: (typeof losses)[number]): string => `${consents.every(isConsentGiven)} ${text}`;

  return [...groupBy(losses, keyOf).values()].flatMap((alike) => {
    const names = alike.map(({ node }) => node);
    const consents = alike.flatMap((loss) => loss.consents);
    const missing = consents.filter((consent) => !isConsentGiven(consent));
    const flag = isAsked(input, missing) ? undefined : confirmFlagFor(missing);
    const note = missing.length > 0 ? flag : consents.length > 0 ? 'confirmed' : undefined;

    return alike[0].text
      .split('\n')
      .map((text, index) => (index === 0 ? { label: namesIn(input, names), text, note } : { label: '', text }));
  });
}

/**
 * Returns the consents for the data that a step erases. Excludes consents that share the `--confirm` value but cover a different loss, such as
 * losing the only etcd voter.
 */
function erasuresOf({ plan: { consents = [] } }: PlanViewInput, step: Step): readonly PlannedConsent[] {
  const { destroys: losses = [], confirm = [] } = traitsOf(step).destroys ?? {};
  const subjects = [confirm].flat();
  return consents.filter(
    (one) => one.action === 'erase' && subjects.includes(one.subject) && erasedBy(one) === losses.join(', '),
  );
}

/** Erase consents that belong to no step of this plan: a VM's data disks, and data that a later planning round erases. */
function erasuresWithoutStep(input: PlanViewInput): readonly PlannedConsent[] {
  const { steps, consents = [] } = input.plan;
  const listed = new Set(steps.flatMap((step) => erasuresOf(input, step)));
  return consents.filter(
    (one) => one.action === 'erase' && one.need === 'required' && erasedBy(one) !== undefined && !listed.has(one),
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
function consentRows(input: PlanViewInput, areGiven: boolean): readonly RiskRow[] {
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

  return [
    ...risksDeclaredBySteps(input, 'irreversible'),
    ...own.flatMap(({ message, hint }) => [message, hint ?? []].flat()),
  ];
}

function unavailable(input: PlanViewInput): readonly string[] {
  const { phrases, gaps, api } = outagesOf(input);
  const texts = [...phrases, ...gaps.map((gap) => gap.replace(' is unavailable', ','))];
  return texts.length === 0 ? [] : [texts.join('; '), ...(api === undefined ? [] : [api])];
}

/** A phrase names what is unavailable, and then for how long. The gaps and `api` are sentences. */
export function outagesOf(input: PlanViewInput): {
  readonly phrases: readonly string[];
  readonly gaps: readonly string[];
  readonly api: string | undefined;
} {
  const { plan, cluster } = input;
  // The consent that is still missing says this outage.
  const stated = plan.consents?.find((one) => isApiOutage(one) && !isConsentGiven(one))?.node;
  const down = downSteps(input).filter(({ node }) => node !== stated);
  const outages = downtimes(input).filter(({ node }) => node !== stated);
  const ofNodes = [...groupBy(outages, ({ ms }) => ms)].map(([ms, alike]) => {
    const names = alike.map(({ node }) => node);
    if (ms !== Infinity && names.length > 1 && names.length === cluster.nodes.length)
      return `each node for about ${roughDuration(ms)}`;

    const isRemoved = names.every((name) =>
      plan.steps.some((step) => step.node === name && traitsOf(step).deletesNode),
    );
    if (ms === Infinity && isRemoved) return `${namesIn(input, names)} for good`;

    const time =
      ms === Infinity ? 'until reinstalled' : `for about ${roughDuration(ms)}${names.length > 1 ? ' each' : ''}`;
    return `${namesIn(input, names)} ${time}`;
  });
  const gaps = plan.findings.filter(({ rule }) => rule === OUTAGE_RULE).map(({ message }) => message);
  const phrases = [...ofNodes, ...declaredTexts(input, 'unavailable')];

  return { phrases, gaps, api: phrases.length + gaps.length === 0 ? undefined : apiText(input, down, gaps.length > 0) };
}

/** Describes the plan's effect on the Kubernetes API. Undefined if there is nothing certain to say. */
function apiText(
  { plan, cluster, observation }: PlanViewInput,
  down: readonly Step[],
  hasGaps: boolean,
): string | undefined {
  const planes = controlPlanes(cluster).filter(({ name }) => down.some(({ node }) => node === name));
  const { size, voters } = etcdOf(observation);
  const [first] = planes;
  if (first === undefined) return undefined;
  if (size === 1) return `${first.name} is the only control plane, so the Kubernetes API is down too`;

  const { host } = cluster.endpoint;
  const addressOf = (name: string): string | undefined => {
    const reached = nodeIn(observation, name)?.reached;
    return reached?.kind === 'secure' ? reached.address : undefined;
  };
  const endpoint = planes.find((node) => [wantedIp(node), addressOf(node.name)].includes(host));
  if (endpoint !== undefined)
    return `The Kubernetes API at ${host} is down while ${endpoint.name}, the endpoint, is down`;

  const isRoutine = plan.steps.every((step) => {
    const { startsEtcd, leavesCluster } = traitsOf(step);
    return startsEtcd === undefined && leavesCluster !== true && typeof outcomeOf(step).unavailable !== 'string';
  });
  const hasSpare = voters.filter(({ healthy }) => healthy).length > majorityOf(size);

  return isRoutine && hasSpare && !hasGaps ? 'The Kubernetes API stays available' : undefined;
}

/** Lists the gates, because approving the plan lets their commands run on this computer. */
function gateRows({ plan, cluster, observation, confirmed = new Set() }: PlanViewInput): readonly RiskRow[] {
  if (!plan.steps.some((step) => isDisruption(step, observation) || step.kind === checkGates.kind)) return [];

  const isSkipped = skippedGates(confirmed);
  return (cluster.gates ?? []).flatMap((gate) =>
    (isSkipped(gate.name) ? ['skipped'] : gateTexts(gate)).map((text, index) => ({
      label: index === 0 ? gate.name : '',
      text,
    })),
  );
}

/** Describes a gate, hiding URL credentials, queries and the values of arguments such as `--token=`. */
function gateTexts(gate: Gate): readonly string[] {
  const command = (words: readonly string[]): string =>
    words.map((word) => shellWord(shownArgument(word.replace(/(?<=:\/\/)[^/\s]*@/, '')))).join(' ');
  const url = 'http' in gate ? new URL(gate.http) : undefined;

  return [
    ...(url === undefined ? [] : [`check: GET ${url.origin}${url.pathname}`]),
    ...('command' in gate ? [`check: ${command(gate.command)}`] : []),
    ...('object' in gate ? [`check: ${objectGateText(gate.object)}`] : []),
    ...(gate.before === undefined ? [] : [`before: ${command(gate.before)}`]),
    ...(gate.after === undefined ? [] : [`after: ${command(gate.after)}`]),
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
