/** Runs a single-cluster command on each cluster of a fleet. */
import pLimit from 'p-limit';
import { findFleet, type FleetMember } from '../app/project/fleet.ts';
import { IchorError, messageOf } from '../base/errors.ts';
import { fieldsOf, type Fields } from '../base/record.ts';
import type { IchorContext } from './context.ts';
import { Exit, exitCodeOf, renderFailure } from './failure.ts';
import type { FleetFlags, FleetVerb, Run } from './file-argument.ts';
import { print, printJson, printJsonLine, say } from './output.ts';
import { renderFleet, summaryOf } from './terminal/fleet.ts';

/** Exit codes by severity. The fleet exits with the worst one; an internal error outranks them all. */
const WORST_FIRST = [130, 1, 4, 3, 5, 2, 0];
const SINGLE_CLUSTER_FLAGS = ['file', 'talosconfig', 'node', 'at', 'out', 'plan', 'watch', 'observation'];
const PARALLEL = 8;

interface Call<Flags> {
  readonly context: IchorContext;
  readonly flags: Flags;
  readonly run: Run<Flags>;
}

export interface Result extends FleetMember {
  readonly exit: number;
  /** The JSON that the command prints for this file alone. */
  readonly output: Fields;
}

export async function runFleet<Flags extends FleetFlags>(
  verb: FleetVerb,
  call: Call<Flags>,
  paths: readonly string[],
  hasFolder: boolean,
): Promise<void> {
  const { context, flags } = call;
  refuseSingleClusterFlags(flags);
  const found = await findFleet(context, paths);
  refuseUnscopedConsents(flags, found);
  if (verb === 'apply' && flags.dryRun !== true) return applyInTurn(call, inOrder(found, flags.order, hasFolder));

  const hasDetails = flags.details === true && flags.output !== 'json';
  const limit = pLimit(hasDetails ? 1 : PARALLEL);
  const results = await Promise.all(
    found.map((one) => limit(() => (hasDetails ? runWithOutput(call, one) : runQuietly(call, one)))),
  );

  if (flags.output === 'json')
    printJson(context, { clusters: results.map(({ name, file, exit, output }) => ({ name, file, exit, output })) });
  else if (!hasDetails)
    print(context, renderFleet(results.map((result) => ({ ...result, summary: summaryOf(verb, result) }))));

  const [worst = 0] = results
    .map(({ exit }) => exit)
    .toSorted((one, other) => WORST_FIRST.indexOf(one) - WORST_FIRST.indexOf(other));
  if (worst !== 0) throw new Exit(worst);
}

/** Applies clusters one at a time. Stops at any non-zero exit code, since the change is unproven while a cluster still differs from its file. */
async function applyInTurn<Flags extends FleetFlags>(
  call: Call<Flags>,
  members: readonly FleetMember[],
): Promise<void> {
  const { context } = call;
  say(context, `Applying in this order: ${namesOf(members)}.`);

  for (const [index, member] of members.entries()) {
    const { exit } = await runWithOutput(call, member);
    if (exit === 0) continue;

    const rest = members.slice(index + 1);
    say(context, `Stopped at ${member.name}.${rest.length === 0 ? '' : ` Not applied: ${namesOf(rest)}.`}`);

    if (exit === 2 || exit === 4)
      say(
        context,
        `With several clusters, each consent must specify its cluster: --confirm ${member.name}/ACTION:SUBJECT.`,
      );

    throw new Exit(exit);
  }
}

/** Orders the clusters. Applying a folder requires `--order`, since alphabetical order would put production before staging. */
function inOrder(
  members: readonly FleetMember[],
  order: readonly string[] | undefined,
  hasFolder: boolean,
): readonly FleetMember[] {
  const hint = `Add --order with the clusters that go first. The clusters are: ${namesOf(members)}.`;
  if (order === undefined && hasFolder && members.length > 1)
    throw new IchorError('invalid-input', 'applying a directory of clusters requires --order', { hint });

  const first = [...new Set(order)].map((name) => {
    const member = members.find((one) => one.name === name);
    if (member === undefined)
      throw new IchorError('invalid-input', `--order lists ${name}, which is not one of the clusters`, { hint });
    return member;
  });

  return [...first, ...members.filter((member) => !first.includes(member))];
}

async function runWithOutput<Flags extends FleetFlags>(
  { context, flags, run }: Call<Flags>,
  member: FleetMember,
): Promise<Result> {
  if (flags.output === 'json') printJsonLine(context, { cluster: member.name, file: member.file });
  else print(context, `\n## ${member.name} (${member.file})\n`);
  try {
    await run.call(context, flagsFor(flags, member));
    return { ...member, exit: 0, output: {} };
  } catch (reason) {
    if (!(reason instanceof Exit)) say(context, renderFailure(reason));
    return { ...member, exit: exitCodeOf(reason), output: {} };
  }
}

async function runQuietly<Flags extends FleetFlags>(
  { context, flags, run }: Call<Flags>,
  member: FleetMember,
): Promise<Result> {
  let text = '';
  const streams = { stdout: { write: (more: string) => void (text += more) }, stderr: { write() {} } };
  const quiet = { ...context, process: { ...context.process, ...streams }, say() {} };
  const printed = (): Fields => fieldsOf(JSON.parse(text || '{}'));

  try {
    await run.call(quiet, { ...flagsFor(flags, member), output: 'json' });
    return { ...member, exit: 0, output: printed() };
  } catch (reason) {
    const exit = context.signal.aborted ? 130 : exitCodeOf(reason);
    const error =
      reason instanceof Exit ? (reason.error ?? { message: 'it has errors' }) : { message: messageOf(reason) };
    return { ...member, exit, output: text === '' ? { error } : printed() };
  }
}

function flagsFor<Flags extends FleetFlags>(flags: Flags, { name, file, sharesBundleWith }: FleetMember): Flags {
  const own = flags.confirm?.flatMap((word) => (word.startsWith(`${name}/`) ? word.slice(name.length + 1) : []));
  return { ...flags, file, sharesBundleWith, ...(own !== undefined && { confirm: own }) };
}

function refuseSingleClusterFlags(flags: FleetFlags): void {
  const given = SINGLE_CLUSTER_FLAGS.find((name) => Boolean(Reflect.get(flags, name)));
  if (given !== undefined)
    throw new IchorError('invalid-input', `--${given} works with only one cluster`, {
      hint: `Specify one cluster file, or remove --${given}.`,
    });
}

/** Requires each consent to name its cluster, since clusters often share node names. */
function refuseUnscopedConsents({ confirm = [] }: FleetFlags, members: readonly FleetMember[]): void {
  const unscopedConsent = confirm.find(
    (word) => !members.some(({ name }) => word.startsWith(`${name}/`) && word.includes(':')),
  );
  if (unscopedConsent !== undefined)
    throw new IchorError('invalid-input', `--confirm ${unscopedConsent} does not say which cluster it is for`, {
      hint: `Write it as CLUSTER/ACTION:SUBJECT. The clusters are: ${namesOf(members)}.`,
    });
}

function namesOf(members: readonly FleetMember[]): string {
  return members.map(({ name }) => name).join(', ');
}
