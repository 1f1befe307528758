/** Runs the checks and commands under `gates:`, before a node goes down and after it returns. */
import { dirname, resolve } from 'node:path';
import { renderDuration } from '../../base/duration.ts';
import { messageOf } from '../../base/errors.ts';
import { endingText, exitCodeOf, runProgram, type ProgramEnding } from '../../base/program.ts';
import { timeoutSignal } from '../../base/system.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { AskGates, GateCommands } from '../../lifecycle/core/index.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';
import { clipText } from '../../base/clip-text.ts';
import { webFetch } from '../environment/environment.ts';

const HTTP_TIMEOUT_MS = 10_000;
/** Gates use no proxy. They are polled, so a request needs no retry. */
const directFetch = webFetch({ env: {} });
const COMMAND_TIMEOUT_MS = 10 * 60_000;
const MAX_QUOTED_OUTPUT_LENGTH = 200;
/** Only the tail of a command's output is kept, since some commands print megabytes. */
const OUTPUT_TAIL_LENGTH = 10_000;

/** Returns undefined if the cluster has no gates. */
export function declaredGates(
  host: Pick<Host, 'cwd' | 'env'>,
  cluster: Cluster,
  commandMs = COMMAND_TIMEOUT_MS,
): AskGates | undefined {
  const { gates = [] } = cluster;
  if (gates.length === 0) return undefined;

  return async ({ node, when, skips }, signal) => {
    const context = { ...commandEnvironment(host, cluster, { node, when }), signal, withinMs: commandMs };
    const answers = await Promise.all(
      gates
        .filter(({ name }) => !skips(name))
        .map(async (gate) => {
          const why =
            'http' in gate
              ? await checkHttpGate(gate.http, signal)
              : 'command' in gate
                ? await runCommand(gate.command, context)
                : undefined;
          return why === undefined ? [] : [`gate ${gate.name}: ${why}`];
        }),
    );
    signal.throwIfAborted();
    const reasons = answers.flat();

    return reasons.length === 0 ? undefined : reasons.join('; ');
  };
}

export function declaredCommands(host: Pick<Host, 'cwd' | 'env'>, cluster: Cluster): readonly GateCommands[] {
  const commandOf = (words: readonly string[], when: string) => (node: string, signal: AbortSignal) =>
    runCommand(words, { ...commandEnvironment(host, cluster, { node, when }), signal, withinMs: COMMAND_TIMEOUT_MS });
  return (cluster.gates ?? []).flatMap(({ name, before, after }) =>
    before === undefined && after === undefined
      ? []
      : {
          name,
          before: before && commandOf(before, 'before'),
          after: after && commandOf(after, 'after'),
        },
  );
}

function commandEnvironment(
  host: Pick<Host, 'cwd' | 'env'>,
  cluster: Cluster,
  { node, when }: { readonly node: string; readonly when: string },
): Pick<CommandContext, 'folder' | 'env'> {
  const env = { ...host.env, ICHOR_CLUSTER: cluster.name, ICHOR_NODE: node, ICHOR_WHEN: when };
  return { folder: dirname(resolve(host.cwd, cluster.file)), env };
}

/** Passes on any 2xx status. Redirects fail, since they may lead to a login page. The URL's credentials and query are sent but never shown. */
async function checkHttpGate(address: string, signal: AbortSignal): Promise<string | undefined> {
  const url = new URL(address);
  const shown = `${url.origin}${url.pathname}`;

  try {
    const login = `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`;
    // fetch() rejects a URL with credentials, and quotes them in its error.
    [url.username, url.password] = ['', ''];
    const headers = login === ':' ? {} : { authorization: `Basic ${Buffer.from(login).toString('base64')}` };
    const response = await directFetch(url.href, {
      headers,
      isRetried: false,
      redirect: 'manual',
      signal: timeoutSignal(HTTP_TIMEOUT_MS, signal),
    });
    await response.body?.cancel();

    return response.ok ? undefined : `${shown} answered ${response.status}`;
  } catch (reason) {
    const cause = reason instanceof Error && reason.cause !== undefined ? reason.cause : reason;
    return `${shown} did not answer (${messageOf(cause)})`;
  }
}

interface CommandContext {
  readonly folder: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  readonly withinMs: number;
}

/** Resolves with undefined on exit code 0, otherwise with a failure message that includes the last line of output. */
async function runCommand(
  [program = '', ...args]: readonly string[],
  { folder, env, signal, withinMs }: CommandContext,
): Promise<string | undefined> {
  const limits = { signal, timeoutMs: withinMs, tailLength: OUTPUT_TAIL_LENGTH };
  const result = await runProgram(program, args, {
    cwd: folder,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
    ...limits,
  }).catch((reason: unknown) => {
    if (!signal.aborted) throw reason;
  });
  if (result === undefined) return `${program} was interrupted`;
  if (exitCodeOf(result) === 0) return undefined;

  const last = `${result.stdout}\n${result.stderr}`.trimEnd().split('\n').at(-1) ?? '';
  const text = clipText(visibleText(last), MAX_QUOTED_OUTPUT_LENGTH);

  return `${program} ${failureText(result.ending)}${text === '' ? '' : `: ${text}`}`;
}

function failureText(ending: ProgramEnding): string {
  if (ending.kind === 'exited') return `ended with ${ending.code}`;
  if (ending.kind === 'killed') return `was killed by ${ending.signal}`;
  if (ending.kind === 'timed-out') return `did not finish within ${renderDuration(ending.timeoutMs)}`;

  return `did not run (${(ending.kind === 'not-started' && ending.error.code) || endingText(ending)})`;
}
