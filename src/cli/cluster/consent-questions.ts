/**
 * Asks for the consents of a plan. One question states all their losses and also approves the plan, so that nobody is asked twice for the same
 * thing. Only the data on a further disk gets a question of its own.
 */
import { lossText } from '../../app/views/plan-outages.ts';
import { listedErasures } from '../../app/views/plan-risks.ts';
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { plural } from '../../base/plural.ts';
import {
  consentToken,
  isFirstInstall,
  lossSentences,
  undoWarning,
  type Consent,
  type Plan,
} from '../../lifecycle/core/index.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';
import { askForText, askYesOrNo } from './approval.ts';
import type { ShownPlan } from './show-plan.ts';

export class ConsentQuestions {
  readonly #context: IchorContext;
  readonly #cluster: string;
  readonly #allowed = new Set<string>();
  /** A question does not ask again for these. */
  readonly #declined = new Set<string>();
  #shown: ShownPlan | undefined;
  #isPrinted = false;
  #isApproved = false;

  constructor(context: IchorContext, cluster: string) {
    this.#context = context;
    this.#cluster = cluster;
  }

  /** True if an answer has approved the plan that was shown last. */
  get isApproved(): boolean {
    return this.#isApproved;
  }

  noteShown(shown: ShownPlan, isPrinted = true): void {
    this.#shown = shown;
    this.#isPrinted = isPrinted;
    this.#isApproved = false;
  }

  async ask(consents: readonly Consent[]): Promise<boolean> {
    if (consents.every((one) => this.#allowed.has(consentToken(one)))) return true;

    const all = this.#withOthers(consents);
    const isAllowed = await this.#prompt(all);
    for (const one of isAllowed ? all : consents) (isAllowed ? this.#allowed : this.#declined).add(consentToken(one));

    return isAllowed;
  }

  /** The consents of the shown plan that have no answer yet. */
  #open(): readonly Consent[] {
    return (this.#shown?.plan.consents ?? []).filter(
      (one) => one.need !== 'override' && one.givenAs === undefined && !this.#allowed.has(consentToken(one)),
    );
  }

  /** Adds the plan's other consents that share the question. One token can stand for several losses, such as a reboot and an outage. */
  #withOthers(consents: readonly Consent[]): readonly Consent[] {
    const plan = this.#shown?.plan;
    if (plan === undefined) return consents;

    const tokens = new Set(consents.map(consentToken));
    const isShared = !consents.some((one) => hasOwnQuestion(plan, one));
    const ofPlan = this.#open().filter((one) => {
      const token = consentToken(one);
      return tokens.has(token) || (isShared && !hasOwnQuestion(plan, one) && !this.#declined.has(token));
    });

    return [...ofPlan, ...consents.filter((one) => !ofPlan.some(({ loss }) => loss === one.loss))];
  }

  async #prompt(consents: readonly Consent[]): Promise<boolean> {
    const context = this.#context;
    const shown = this.#shown;
    const isLast =
      shown !== undefined && shown.plan.steps.length > 0 && this.#open().every((one) => consents.includes(one));
    const warning = isLast ? undoWarning(shown.plan) : undefined;
    if (warning !== undefined) say(context, warning);

    const covered = consents.filter(({ coveredBy }) => coveredBy?.startsWith('destroy:'));
    const answer =
      covered.length > 0
        ? await askForName(context, this.#cluster, covered)
        : await askAboutLosses(context, consents, { shown: this.#isPrinted ? shown : undefined, isLast });
    this.#isApproved = answer && isLast;

    return answer;
  }
}

/** The end of a cluster is confirmed by its name. A disk or volume besides the system's is confirmed alone, so that none goes in passing. */
function hasOwnQuestion(plan: Plan, consent: Consent): boolean {
  const { action, subject, coveredBy } = consent;

  return coveredBy !== undefined || (action === 'erase' && subject.includes('/') && !isFirstInstall(plan, consent));
}

/** States the losses that are not in the plan's table of erased data, and asks. */
function askAboutLosses(
  context: IchorContext,
  consents: readonly Consent[],
  { shown, isLast }: { readonly shown: ShownPlan | undefined; readonly isLast: boolean },
): Promise<boolean> {
  const listed: ReadonlySet<Consent> = shown === undefined ? new Set() : listedErasures(shown);
  const erasures = consents.filter((one) => listed.has(one));
  const others = consents.filter((one) => !listed.has(one));

  printLosses(
    context,
    others.map((one) => (shown === undefined ? one : { ...one, loss: lossText(shown, one) })),
  );
  for (const text of new Set(consents.flatMap(({ hint }) => hint ?? []))) say(context, text);

  if (isLast && consents.every((one) => shown !== undefined && isFirstInstall(shown.plan, one)))
    return askYesOrNo(context, installQuestion(consents));

  const subjects = [...new Set(erasures.map(({ subject }) => subject))].join(', ');
  const action = erasures.length === 0 ? 'Allow this' : `Erase the listed data of ${subjects}`;
  return askYesOrNo(context, `${action}${isLast ? ' and run the plan' : ''}?`);
}

/** Nodes with the same loss share a sentence. */
function printLosses(context: IchorContext, consents: readonly Consent[]): void {
  const nodes = consents.flatMap(({ node }) => node ?? []);
  const sentences = lossSentences(consents).map((text) => {
    const node = nodes.find((name) => text.startsWith(`${name} `)) ?? '';
    return { node, rest: text.slice(node.length) };
  });
  for (const [rest, alike] of groupBy(sentences, (one) => one.rest))
    say(context, `${alike.length > 1 ? 'Each of ' : ''}${alike.map(({ node }) => node).join(', ')}${rest}.`);
}

function installQuestion(consents: readonly Consent[]): string {
  const nodes = [...new Set(consents.flatMap(({ node }) => node ?? []))];
  return `Erase the install ${plural(consents.length, 'disk', 'disks')} of ${nodeNames(nodes)} and create the cluster?`;
}

async function askForName(context: IchorContext, cluster: string, consents: readonly Consent[]): Promise<boolean> {
  const nodes = [...new Set(consents.flatMap(({ node }) => node ?? []))].join(', ');
  say(context, `This destroys the cluster ${cluster}${nodes && `, and erases the listed system data of ${nodes}`}.`);
  const answer = await askForText(context, "Type the cluster's name to continue:");
  if (answer !== cluster) say(context, `That is not ${cluster}.`);
  return answer === cluster;
}
