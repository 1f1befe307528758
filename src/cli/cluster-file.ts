/** Reads the cluster file for a command: findings go to stderr, and errors among them end the command. */
import { IchorError } from '../base/errors.ts';
import { RULES } from '../reference/rules/rules.ts';
import type { Finding } from '../spec/finding.ts';
import { hasErrors, type LoadResult } from '../spec/load.ts';
import type { Cluster } from '../spec/model.ts';
import type { IchorContext } from './context.ts';
import { Exit } from './failure.ts';
import type { FileFlags } from './flags.ts';
import { say, stderrColours } from './output.ts';
import { abridgeFindings, countFindings } from './terminal/findings.ts';

import { readTextFileIfThere } from '../base/text-file.ts';
import { defaultFile } from '../app/project/default-file.ts';
import { loadFile } from '../app/project/cluster-file.ts';

/** Commands other than `check` show this many warnings of a rule. */
const SHOWN_PER_RULE = 2;

/** Returns a reader for long-running commands. It reloads the cluster only if one of its files has changed. */
export function createFileReader(context: IchorContext, file: string): () => Promise<LoadResult> {
  let last: { readonly texts: ReadonlyMap<string, string | undefined>; readonly result: LoadResult } | undefined;
  return async () => {
    if (last !== undefined && [...last.texts].every(([path, text]) => readTextFileIfThere(path, path) === text))
      return last.result;

    const texts = new Map<string, string | undefined>();
    const result = await loadFile(context, file, (path, named) => {
      const text = readTextFileIfThere(path, named);
      texts.set(path, text);
      return text;
    });
    last = { texts, result };

    return result;
  };
}

/** Loads the cluster for a read-only command. Warnings are printed only if there are also errors, which end the command. */
export async function requireCluster(context: IchorContext, file: string | undefined): Promise<Cluster> {
  const loaded = await loadFile(context, file);
  if (loaded.cluster !== undefined && !hasErrors(loaded.findings)) return loaded.cluster;
  return requireClusterAndWarn(context, file, '', async () => loaded);
}

/**
 * Loads the cluster and prints its warnings and errors. Errors end the command. `extraAdvice` is printed for a file that parses but has
 * errors.
 */
export async function requireClusterAndWarn(
  context: IchorContext,
  file: string | undefined,
  extraAdvice: string = '',
  read: () => Promise<LoadResult> = () => loadFile(context, file),
): Promise<Cluster> {
  const { cluster, findings } = await read();
  const shown = findings.filter((finding) => finding.severity !== 'notice');
  reportFindings(context, shown, cluster === undefined || hasErrors(findings));
  if (cluster === undefined || hasErrors(findings)) {
    const advice = cluster === undefined || extraAdvice === '' ? '' : `. ${extraAdvice}`;
    const message = `${file ?? defaultFile(context.cwd)}: ${countFindings(shown)}${advice}`;
    say(context, message);
    throw new Exit(1, { code: 'invalid-input', message, findings: errorsIn(findings) });
  }

  return cluster;
}

/**
 * Collects the file's warnings instead of printing them, so that they do not push the plan off the screen. The plan shows their count. A command
 * that `appliesFile` lists those among its notes that explain why a setting has no effect.
 */
export function withDeferredWarnings(
  context: IchorContext,
  flags: { readonly output: string; readonly verbose: boolean },
  { appliesFile = false } = {},
): IchorContext {
  const isPrinted = ({ rule, failsCheck }: Finding): boolean =>
    failsCheck === true ||
    flags.verbose ||
    flags.output !== 'text' ||
    (appliesFile && RULES.get(rule)?.consequence === 'no-effect');
  return {
    fileWarnings: { isPrinted, followPlan: flags.output === 'text', found: [], waiting: [], others: [] },
    ...context,
  };
}

function reportFindings(context: IchorContext, findings: readonly Finding[], isBroken: boolean): void {
  const { isPrinted = () => true, followPlan = false, found = [], waiting = [] } = context.fileWarnings ?? {};
  // An operation may check the configs twice.
  const keyOf = ({ rule, message, where }: Finding): string => JSON.stringify([rule, message, where]);
  const known = new Set(found.map(keyOf));
  const added = findings.filter((finding) => !known.has(keyOf(finding)));
  found.push(...added);

  // No plan follows a broken file.
  const earlier = isBroken ? waiting.splice(0).filter((one) => !findings.includes(one)) : [];
  const shown = isBroken ? [...earlier, ...findings] : added.filter(isPrinted);
  if (followPlan && !isBroken) waiting.push(...shown);
  else if (shown.length > 0) say(context, abridgeFindings(shown, SHOWN_PER_RULE, stderrColours(context)));
}

/** Accepts the cluster file either as an argument or with --file. */
export function namedFile(flags: FileFlags, argument: string | undefined): string | undefined {
  if (flags.file === undefined || argument === undefined) return flags.file ?? argument;
  throw new IchorError('invalid-input', `two cluster files were specified: ${argument} and --file ${flags.file}`, {
    hint: 'Specify only one cluster file.',
  });
}

export function errorsIn(findings: readonly Finding[]): readonly Finding[] {
  return findings.filter((finding) => finding.severity === 'error');
}

const ERRORS_PER_RULE = 10;

/** Ends the command if there are errors. Prints only the first few warnings of each rule; `check` lists them all. */
export function exitOnErrors(
  context: IchorContext,
  cluster: Cluster,
  findings: readonly Finding[],
  extraAdvice: string = '',
): void {
  const warnings = findings.filter(({ severity }) => severity === 'warning');
  reportFindings(context, warnings, hasErrors(findings));
  if (!hasErrors(findings)) return;

  const errors = findings.filter(({ severity }) => severity === 'error');
  say(context, abridgeFindings(errors, ERRORS_PER_RULE, stderrColours(context)));
  say(
    context,
    `${cluster.file}: ${countFindings(errors)}. Nothing was sent or written.${extraAdvice === '' ? '' : ` ${extraAdvice}.`}`,
  );
  throw new Exit(1);
}
