/**
 * Builds the command tree. Main verbs are top-level, and tools that need no cluster file are grouped under a noun. Flags and implementations
 * load lazily.
 */
import { buildApplication, buildCommand, buildRouteMap, run, type Application, type RouteMap } from '@stricli/core';
import { EXAMPLES } from '../reference/examples.ts';
import { COMMANDS, type Target } from './command-loaders.ts';
import { BRIEFS } from './commands.ts';
import type { IchorContext } from './context.ts';
import { exitCodeOf } from './failure.ts';
import { failureTexts } from './failure-output.ts';
import { renderHelp } from './front-page.ts';
import { withFileCheck } from './file-argument.ts';
import { withNodeAddressLookup, withNodeFirst } from './node-argument.ts';
import { fitHelp } from './terminal/help.ts';
import { VERSION } from './version.ts';
import { findWorldArgument } from './world-argument.ts';
import { forCluster, type Output } from './output.ts';

/** Runs a command line, given the arguments after `ichor`. */
export async function runCommandLine(typed: readonly string[], context: IchorContext): Promise<void> {
  const words = withNodeFirst(typed);
  const { world, others = words } = findWorldArgument(words) ?? {};
  const hasOwnFlag = world === undefined || hasFlag(await routesFor(words), words, 'world');
  const own: IchorContext = {
    ...context,
    words,
    ...(world !== undefined && words[0] !== 'sim' && { world }),
    ...(!hasOwnFlag && { env: { ...context.env, ICHOR_WORLD: world } }),
    clusterFiles: new Set(),
    say: (text) => context.say(forCluster(own, text)),
  };
  await run(await applicationFor(words, own), hasOwnFlag ? words : others, own);
}

/**
 * Builds the application with only the invoked command loaded. The others are stubs, for completion and "did you mean". `context` enables JSON
 * error output.
 */
export async function applicationFor(
  words: readonly string[],
  context?: Output & { readonly cwd?: string },
): Promise<Application<IchorContext>> {
  const root = await routesFor(words);
  const text = failureTexts(words, (flag) => hasFlag(root, words, flag), context);

  return buildApplication(
    { ...root, formatHelp: ({ ansiColor }) => renderHelp(ansiColor) },
    {
      name: 'ichor',
      versionInfo: { currentVersion: VERSION },
      scanner: { caseStyle: 'allow-kebab-for-camel', allowArgumentEscapeSequence: true },
      documentation: { caseStyle: 'convert-camel-to-kebab', useAliasInUsageLine: true },
      determineExitCode: exitCodeOf,
      localization: { loadText: () => text },
    },
  );
}

async function routesFor(words: readonly string[]): Promise<RouteMap<IchorContext>> {
  const wanted = words.find((word) => !word.startsWith('-'));
  const routes: Record<string, Target> = Object.fromEntries(
    Object.entries(BRIEFS).map(([name, brief]) => [name, stubCommand(brief)]),
  );
  if (wanted !== undefined && isCommand(wanted)) routes[wanted] = withFormattedHelp(await COMMANDS[wanted](), wanted);

  return buildRouteMap({
    routes,
    docs: { brief: 'Talos Linux clusters from one file', hideRoute: { __complete: true } },
  });
}

/** True if the command that the arguments select accepts the flag. */
function hasFlag(target: Target | undefined, [word = '', ...rest]: readonly string[], flag: string): boolean {
  if (target === undefined || 'usesFlag' in target) return target?.usesFlag(flag, 'allow-kebab-for-camel') === true;
  return hasFlag(target.getRoutingTargetForInput(word) ?? target.getDefaultCommand(), rest, flag);
}

/** Wraps a command or group so that its help has examples and fits the terminal. It has no colour, since `fitHelp` reads plain text. */
function withFormattedHelp(target: Target, name: string): Target {
  const formatHelp: Target['formatHelp'] = (args) =>
    `${fitHelp(withoutParserNotes(target.formatHelp({ ...args, ansiColor: false })))}${renderExamples(name)}`;
  if (!('getRoutingTargetForInput' in target))
    return { ...withNodeAddressLookup(withFileCheck(target, name), name), formatHelp };

  return {
    ...target,
    formatHelp,
    getRoutingTargetForInput(input) {
      const found = target.getRoutingTargetForInput(input);
      return found && withFormattedHelp(found, `${name} ${input}`);
    },
  };
}

/** Removes the redundant `[default = false]` from help, and rewords `separator = ,`. */
function withoutParserNotes(help: string): string {
  return help.replaceAll(/ +\[default = false\]/g, '').replaceAll('separator = ,', 'comma-separated');
}

/** Examples come last, so that they stay visible after a long flag list. They are never wrapped, so that they can be copied. */
function renderExamples(name: string): string {
  const lines = (EXAMPLES[name] ?? []).map(([line, purpose]) => `  # ${purpose}\n  ${line}\n`);
  return lines.length === 0 ? '' : `\nEXAMPLES\n${lines.join('\n')}`;
}

function isCommand(word: string): word is keyof typeof COMMANDS {
  return Object.hasOwn(COMMANDS, word);
}

function stubCommand(brief: string): Target {
  return buildCommand<Record<never, never>, [], IchorContext>({
    func: () => undefined,
    parameters: {},
    docs: { brief },
  });
}
