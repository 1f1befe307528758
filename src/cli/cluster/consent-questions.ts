/** Asks for the consents of a plan. The last question also approves the plan, so that nobody is asked twice for the same thing. */
import { groupBy, nodeNames } from '../../base/node-names.ts';
import { plural } from '../../base/plural.ts';
import {
  consentToken,
  isFirstInstall,
  lossSentences,
  approvalWarning,
  type Consent,
  type Plan,
} from '../../lifecycle/core/index.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';
import { askForText, askYesOrNo } from './approval.ts';

export class ConsentQuestions {
  readonly #context: IchorContext;
  readonly #cluster: string;
  readonly #asked = new Set<string>();
  readonly #allowed = new Set<string>();
  #plan: Plan | undefined;
  #isApproved = false;

  constructor(context: IchorContext, cluster: string) {
    this.#context = context;
    this.#cluster = cluster;
  }

  /** True if an answer has approved the plan that was shown last. */
  get isApproved(): boolean {
    return this.#isApproved;
  }

  noteShown(plan: Plan): void {
    this.#plan = plan;
    this.#isApproved = false;
  }

  /** A consent with several losses is asked for once, since its question names them all. */
  async ask(consents: readonly Consent[]): Promise<boolean> {
    const tokens = consents.map(consentToken);
    const isAllowed = tokens.every((token) => this.#allowed.has(token)) || (await this.#prompt(consents));
    if (isAllowed) for (const token of tokens) this.#allowed.add(token);
    return isAllowed;
  }

  async #prompt(consents: readonly Consent[]): Promise<boolean> {
    const [context, plan] = [this.#context, this.#plan];
    const tokens = new Set(consents.map(consentToken));
    for (const token of tokens) this.#asked.add(token);
    if (consents.every(({ coveredBy }) => coveredBy !== undefined))
      return this.#approveIf(await askForName(context, this.#cluster, consents));
    // One consent can cover several losses, such as a reboot and the outage of the only etcd member.
    const covered = (plan?.consents ?? []).filter((one) => tokens.has(consentToken(one)));
    printLosses(context, [...consents, ...covered]);
    if (consents.every((one) => plan !== undefined && isFirstInstall(plan, one)))
      return this.#approveIf(await askYesOrNo(context, installQuestion(consents)));
    const question = consents.every(({ erases }) => erases !== undefined) ? 'Erase this data' : 'Allow this';
    if (plan === undefined || !this.#isLastQuestion(plan)) return askYesOrNo(context, `${question}?`);
    return this.#approveIf(await askYesOrNo(context, `${question} and run the plan?`));
  }

  #approveIf(answer: boolean): boolean {
    this.#isApproved = answer;
    return answer;
  }

  #isLastQuestion(plan: Plan): boolean {
    const open = (plan.consents ?? []).filter(({ need, givenAs }) => need !== 'override' && givenAs === undefined);
    return (
      plan.steps.length > 0 &&
      approvalWarning(plan) === undefined &&
      open.every((one) => this.#asked.has(consentToken(one)))
    );
  }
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
  for (const text of new Set(consents.flatMap(({ hint }) => hint ?? []))) say(context, text);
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
