/** Problems of Talos' services: an image that cannot be pulled, a crash loop, a start that has failed for good. */
import type { ServiceInfo } from '../../talos-api/port.ts';
import { condenseFatal, fatalLine } from './fatal-line.ts';
import {
  crashLoopText,
  condenseMessage,
  readLog,
  removeEscapes,
  type NodeProblem,
  type ProblemSource,
} from './problem.ts';
import { parseRefusal } from './refused-setting.ts';

/** This error is harmless: a Bootstrap call restarts etcd's service, which cancels the image pull and starts a new one. */
const CANCELLED = 'context canceled';

/** Talos retries a pull for 20 minutes, and reports each error only once, in machined's log. */
export async function readPullProblems(source: ProblemSource): Promise<readonly NodeProblem[]> {
  const pulling = source.services.filter(({ events }) => events.at(-1)?.message === 'Running pre state');
  if (pulling.length === 0) return [];

  // Read the whole log: machined also logs every API call, so the error is soon thousands of lines back.
  const log = await readLog(source, { id: 'machined' });
  return pulling.flatMap(({ id }) => {
    const failure = failedPull(log, id);
    return failure === undefined ? [] : [{ kind: 'pull', service: id, message: failure, hint: PULL_HINT }];
  });
}

export const PULL_HINT =
  'The node itself must reach the registry or its mirror, and the image must exist there. Check `nameservers`, `gateway` and the mirrors.';

/** `retrying error: failed to pull image "registry.k8s.io/etcd:v3.6.12": failed to resolve reference …` */
const PULL_ERROR = /retrying error: failed to pull image "([^"]+)": (.*)/;

/** The last error of the service's current pull, unless the pull has made progress since. */
export function failedPull(log: readonly string[], service: string): string | undefined {
  let failure: { readonly image: string; readonly why: string } | undefined;
  for (const line of log) {
    const [, image = '', why = ''] = PULL_ERROR.exec(line) ?? [];
    if (image.includes(service)) failure = why.includes(CANCELLED) ? undefined : { image, why };
    else if (failure !== undefined && supersedesPullError(line, service, failure.image)) failure = undefined;
  }

  return failure && `${failure.image} cannot be pulled: ${condenseMessage(failure.why)}`;
}

/**
 * True if this log line shows that an earlier pull error is obsolete. The service state cannot show that, since etcd's state does not change
 * until it is bootstrapped or joins.
 */
function supersedesPullError(line: string, service: string, image: string): boolean {
  return [
    `service[${service}](Preparing): Running pre state`,
    `pulling image ${image}: downloading`,
    `pulling image ${image}: extracting`,
    `${service} is waiting to join the cluster`,
  ].some((marker) => line.includes(marker));
}

export function readServiceProblems(source: ProblemSource): Promise<readonly NodeProblem[]> {
  const problems = source.services.flatMap((service) => serviceProblem(service) ?? []);
  return Promise.all(problems.map((problem) => withCauseFromLog(source, problem)));
}

/** What the services that have not started wait for. A service that waits for another waiting one is left out, since that one has the cause. */
export function serviceWaits(services: readonly ServiceInfo[]): readonly string[] {
  const waiting = services.flatMap(({ id, state, events }) => {
    const [, what] = /^Waiting for (.*)/.exec(events.at(-1)?.message ?? '') ?? [];
    return state === 'Waiting' && what !== undefined ? { id, what } : [];
  });
  return waiting
    .filter(({ what }) => !waiting.some(({ id }) => what.includes(`service "${id}"`)))
    .map(({ id, what }) => `${id} waits for ${condenseMessage(what)}`);
}

/** A fatal error of the Go runtime prints the stack of every goroutine. */
const CRASH_LOG_LINES = 3_000;
const USAGE_LINES = 50;

/** The end of a log, which Talos quotes, does not show the cause if a stack trace or etcd's usage text follows it. */
async function withCauseFromLog(source: ProblemSource, problem: NodeProblem): Promise<NodeProblem> {
  const { kind, service: id = '' } = problem;
  if (kind !== 'crash' || problem.refused !== undefined) return problem;

  const log = await readLog(source, { id, tailLines: CRASH_LOG_LINES });
  // Stop at a JSON line: etcd logs JSON only after accepting its flags, so earlier errors are obsolete.
  const usage = id === 'etcd' ? log.slice(-USAGE_LINES) : [];
  const line = usage.findLast((text) => text.startsWith('{') || parseRefusal(text) !== undefined) ?? '';
  const refused = parseRefusal(line);
  if (refused !== undefined) return { ...problem, message: `${crashLoopText(id)}: ${condenseMessage(line)}`, refused };

  return withFatalLine(problem, log);
}

export function withFatalLine(problem: NodeProblem, log: readonly string[]): NodeProblem {
  const line = problem.kind === 'crash' && problem.refused === undefined ? fatalLine(log, problem.message) : undefined;
  return line === undefined
    ? problem
    : { ...problem, message: `${crashLoopText(problem.service ?? '')}: ${condenseFatal(line)}` };
}

/** `Error running Containerd(kubelet), going to restart forever: task "kubelet" failed: exit code 1 (last log "…")` */
const CRASH =
  /going to restart (?:forever|until it succeeds): (?:task "[^"]*" failed: )?(.*?)(?: \(last log "(.*)"\))?$/s;

/** Talos 1.14 starts cri before sandboxd is up, and tries again every five seconds. A minute of that is part of a good boot. */
const TOO_EARLY = 'sandbox namespace not available yet';
const EARLY_STARTS = 12;

export function serviceProblem(service: ServiceInfo): NodeProblem | undefined {
  const { id, state, events } = service;
  const hint = `\`ichor logs NODE ${id}\` shows its log.`;
  const last = events.at(-1)?.message ?? '';
  if (state === 'Failed' && !last.includes(CANCELLED))
    return { kind: 'service-failed', service: id, message: `${id} has failed: ${condenseMessage(last)}`, hint };

  const crashes = currentCrashes(service);
  const [, exit, lastLog] = CRASH.exec(crashes.at(-1) ?? '') ?? [];
  if (exit === undefined) return undefined;

  const why = condenseMessage(removeEscapes(fromLastWords(lastLog ?? ''))) || condenseMessage(exit);
  const refused = parseRefusal(removeEscapes(lastLog ?? ''));

  // A single failed start is no loop, unless the next one gets the same refused setting.
  if (crashes.length === 1 && refused === undefined) return undefined;

  return { kind: 'crash', service: id, message: `${crashLoopText(id)}: ${why}`, hint, ...(refused && { refused }) };
}

/** Talos quotes as many lines as fit into 512 bytes. Those before a Kubernetes component's "command failed" are unrelated. */
function fromLastWords(quote: string): string {
  const lines = quote.split(/(?<!\\)\\n/);
  const last = lines.findLastIndex((line) => line.includes('command failed'));

  return lines.slice(Math.max(0, last)).join(' ');
}

/**
 * A service is briefly Running between crashes, so a crash loop ends only when the service stays healthy or is started afresh. Extension services
 * have no health check, so they count as crashing only while they wait for their next start.
 */
function currentCrashes({ id, state, health, events }: ServiceInfo): readonly string[] {
  if (state === 'Running' && (health === 'healthy' || id.startsWith('ext-'))) return [];
  const ends = (event: ServiceEvent, index: number): boolean =>
    isFreshStart(event) || (event.message === 'Health check successful' && !endsSoon(event, events.slice(index + 1)));
  const messages = events.slice(events.findLastIndex(ends) + 1).map(({ message }) => message);
  const crashes = messages.filter((message) => CRASH.test(message));
  return crashes.length <= EARLY_STARTS && crashes.every((message) => message.includes(TOO_EARLY)) ? [] : crashes;
}

/** Talos restarts a service that crashes, but none in these states. */
export function isStoppedKubelet({ id, state }: { readonly id: string; readonly state: string }): boolean {
  return id === 'kubelet' && (state === 'Failed' || state === 'Finished');
}

type ServiceEvent = ServiceInfo['events'][number];

/** A kubelet answers its health check before it has checked all its settings, so a crash loop can have healthy moments of up to this length. */
export const HEALTHY_MOMENT_MS = 60_000;

function endsSoon({ atMs }: ServiceEvent, later: readonly ServiceEvent[]): boolean {
  return later.some((event) => isExit(event) && event.atMs - atMs < HEALTHY_MOMENT_MS);
}

/** How often the service's process has ended by itself since Talos last started the service afresh. */
export function exitCount({ events }: ServiceInfo): number {
  return events.slice(events.findLastIndex(isFreshStart) + 1).filter(isExit).length;
}

function isExit({ message }: ServiceEvent): boolean {
  return message.includes('going to restart') && !message.includes(TOO_EARLY);
}

/** After each crash of containerd, Talos reports in the state Stopping that the pods still hold its cgroup. */
function isFreshStart({ state, message }: ServiceEvent): boolean {
  return state !== 'Running' && state !== 'Waiting' && !message.startsWith('Failed to remove cgroup');
}
