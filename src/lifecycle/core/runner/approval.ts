/**
 * Remembers what was approved in a run, and finds the steps of a later plan that go beyond it
 * (docs/design/33-approval-bounds-the-run.md).
 */
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import { isDisruption } from '../plan/invariants.ts';
import { onlyWaits, outcomeOf, traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import type { Reading } from './operation.ts';
import {
  addonOf,
  configChangesByItself,
  newDifferences,
  undoesAddonChange,
  undoesSetting,
  undoesStaging,
  undoesUpgrade,
  type Observations,
  overwritesNewValue,
} from './outside-changes.ts';
import type { StepOutcome } from '../engine/engine.ts';
import { lostSafeguards, safeguardsOf, type Safeguard } from './safeguards.ts';

export interface Excess {
  /** The steps that the approval does not cover. */
  readonly unapproved: readonly Step[];
  /** These unapproved steps would undo somebody else's change. */
  readonly undoing: readonly Step[];
}

export class Approval {
  #approved: Reading;
  /** The steps that this run has begun, by id. */
  readonly #begun = new Map<string, Step>();
  /** The nodes whose whole config is this run's work. */
  readonly #installed = new Set<string>();
  /** The ids of the steps that have made their call, or were found done. */
  readonly #carriedOut = new Set<string>();
  #hasBegunSinceApproval = false;

  constructor(approved: Reading) {
    this.#approved = approved;
  }

  get hasBegun(): boolean {
    return this.#begun.size > 0;
  }

  renew(approved: Reading): void {
    this.#approved = approved;
    this.#hasBegunSinceApproval = false;
  }

  noteRound(steps: readonly Step[], outcomes: readonly StepOutcome[]): void {
    for (const { kind, step } of outcomes)
      if (kind !== 'skipped' && traitsOf(step).enrollsMachine === true) this.#installed.add(step.node ?? '');
    for (const { kind, step } of outcomes) if (kind === 'done' || kind === 'skipped') this.noteCall(step);

    this.#hasBegunSinceApproval = true;
    for (const step of steps) if (!onlyWaits(step) || !this.#begun.has(step.id)) this.#begun.set(step.id, step);
  }

  noteCall({ id }: Step): void {
    this.#carriedOut.add(id);
  }

  /** The approved safeguards that are still due, and that this later plan lacks. */
  safeguardsLostIn(later: Reading): readonly Safeguard[] {
    const open = safeguardsOf(this.#approved.plan.steps).filter(({ by }) => !this.#carriedOut.has(by.id));

    return lostSafeguards(open, later);
  }

  excessOf({ plan, input }: Reading): Excess {
    const seen = { approved: this.#approved.input.observation, now: input.observation };
    const changes = plan.steps.filter((step) => isHighImpact(step, seen.now) || isChange(step));
    const undoing = changes.filter((step) => this.#undoesOthersWork(step, seen));
    const isCovered = (step: Step): boolean =>
      this.#hasBegunSinceApproval ? this.#isConsequence(step, seen) : this.#wasShown(step);
    return { unapproved: changes.filter((step) => undoing.includes(step) || !isCovered(step)), undoing };
  }

  #wasShown(step: Step): boolean {
    const shown = new Set(this.#approved.plan.steps.filter(({ id }) => id === step.id).flatMap(shownLines));
    return shownLines(step).every((line) => shown.has(line));
  }

  #undoesOthersWork(step: Step, seen: Observations): boolean {
    if (step.node === undefined) return !this.#hasActedAs(step) && undoesAddonChange(step, seen);
    if (!this.#hasBegunSinceApproval && overwritesNewValue(step, seen)) return true;
    if (undoesStaging(step, seen, this.hasBegun)) return true;

    const own = this.#stepsOn(step.node);
    return (
      (!this.#installed.has(step.node) && undoesSetting(step, seen)) || (own.length === 0 && undoesUpgrade(step, seen))
    );
  }

  /** Returns true for an announced stage, and for work that follows from the approved plan. */
  #isConsequence(step: Step, seen: Observations): boolean {
    const { plan } = this.#approved;
    const { isOfStage, announcedBy = [] } = traitsOf(step);
    if (isOfStage === true && plan.path !== undefined) return true;

    const isKnown =
      this.#hasActedAs(step) || plan.steps.some((planned) => planned.id === step.id && !onlyWaits(planned));
    const hasConsent = plan.consents?.some(
      ({ node, action, givenAs }) => node === step.node && OUTAGE_CONSENTS.has(action) && givenAs !== undefined,
    );
    if (isHighImpact(step, seen.now) && !isKnown && hasConsent !== true) return false;
    if (step.node === undefined)
      return (
        isKnown || addonOf(step, seen.now) === undefined || plan.findings.some(({ rule }) => announcedBy.includes(rule))
      );

    const own = this.#stepsOn(step.node);
    if (this.#installed.has(step.node) || configChangesByItself(step, seen)) return true;

    // A machine that an interrupted rebuild has wiped already has no step of its own in the approved plan.
    const wasBlank = nodeIn(seen.approved, step.node)?.reached.kind === 'maintenance';
    if (wasBlank && plan.steps.some((planned) => traitsOf(planned).announcesCluster)) return true;

    // A node that could not be read gets the settings that were approved for the others.
    const places = new Set(plan.steps.flatMap((planned) => traitsOf(planned).sends ?? []));
    if (newDifferences(step, seen).some(({ place = '' }) => !places.has(place))) return false;

    return isOfStage === true || own.length > 0 || plan.differences.some(({ node }) => node === step.node);
  }

  #hasActedAs({ id }: Step): boolean {
    const begun = this.#begun.get(id);
    return begun !== undefined && !onlyWaits(begun);
  }

  #stepsOn(node: string): readonly Step[] {
    return [...this.#begun.values(), ...this.#approved.plan.steps].filter((step) => step.node === node);
  }
}

const OUTAGE_CONSENTS: ReadonlySet<string> = new Set(['reboot', 'interrupt', 'move', 'rename']);

/** Any reboot counts: a kept machine serves nothing in this cluster, but may still matter to someone. */
export function isHighImpact(step: Step, observation: Observation): boolean {
  const { givesUpQuorum, beginsOutageMs } = traitsOf(step);
  if (givesUpQuorum === true || beginsOutageMs !== undefined) return true;
  return isDisruption(step, observation) || step.impact === 'reboot';
}

function isChange(step: Step): boolean {
  const { isPrecaution, cleansUp } = traitsOf(step);
  return !onlyWaits(step) && isPrecaution !== true && cleansUp !== true;
}

function shownLines(step: Step): readonly string[] {
  const { does, settings = [], erases = [] } = outcomeOf(step);
  return [step.impact, ...does, ...settings, ...erases];
}
