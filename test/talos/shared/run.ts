/** One command of Ichor. Its events are read as a script would read them, and what it asks for by hand is done. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { RunEvent } from '../../../src/lifecycle/core/engine/event.ts';

export interface Command {
  /** The exit code; null if it was killed. */
  readonly ended: Promise<number | null>;
  kill(signal: 'SIGINT' | 'SIGKILL'): void;
}

/** Types the commands, and does what they ask for. */
export interface Operator {
  /** `onLine` gets standard output and standard error. */
  ichor(args: readonly string[], onLine: (line: string) => void): Command;
  doByHand(node: string, task: ManualTask): Promise<void>;
}

export interface Outcome {
  /** null: it was killed. */
  readonly code: number | null;
  /** All that it said, an event a line. */
  readonly text: string;
  readonly events: readonly RunEvent[];
}

export interface Run {
  readonly ended: Promise<Outcome>;
  /** Resolves with true at the first line that fits, or with false when the command ends without one. */
  says(pattern: RegExp): Promise<boolean>;
  /** So far. */
  said(): string;
  /** Ctrl-C, unless another signal is given. A command that has ended stays as it is. */
  stop(signal?: 'SIGKILL'): Promise<Outcome>;
}

const WITH_EVENTS = [
  'apply',
  'remove',
  'recover',
  'restore',
  'reboot',
  'rollback',
  'reset',
  'shutdown',
  'rebuild',
  'destroy',
  'rotate',
];

/** Whether the command changes something, and is asked for its events. */
export function hasEvents(args: readonly string[]): boolean {
  const isNodeDrill = args[0] === 'drill' && args[1] === 'node';
  return (WITH_EVENTS.includes(args[0] ?? '') || isNodeDrill || args.includes('--clear')) && !args.includes('--output');
}

export function followRun(operator: Operator, args: readonly string[], log: (line: string) => void): Run {
  log(`$ ichor ${args.join(' ')}`);
  const lines: string[] = [];
  const events: RunEvent[] = [];
  const listeners = new Set<(line: string) => void>();
  const chores: Promise<void>[] = [];
  const take = (raw: string): void => {
    const event: RunEvent | undefined = /^\{.*"runId"/.test(raw) ? JSON.parse(raw) : undefined;
    if (event !== undefined) events.push(event);
    if (event?.kind === 'step-progress' && event.manual !== undefined)
      chores.push(operator.doByHand(event.node ?? '', event.manual).catch((reason) => abandon(reason)));

    for (const line of event === undefined ? [raw] : linesOf(event)) {
      lines.push(line);
      log(line);
      for (const listener of listeners) listener(line);
    }
  };
  const abandon = (reason: unknown): void => {
    take(`what was asked for by hand failed: ${String(reason)}`);
    child.kill('SIGKILL');
  };
  const child = operator.ichor(hasEvents(args) ? [...args, '--output', 'json'] : args, take);

  const ended = child.ended.then(async (code): Promise<Outcome> => {
    await Promise.all(chores);
    log(`[exit ${code}]`);
    return { code, text: lines.join('\n'), events };
  });

  return {
    ended,
    said: () => lines.join('\n'),
    says: (pattern) =>
      new Promise((resolve) => {
        if (lines.some((line) => pattern.test(line))) resolve(true);
        listeners.add((line) => pattern.test(line) && resolve(true));
        void ended.then(() => resolve(false));
      }),
    stop(signal) {
      child.kill(signal ?? 'SIGINT');

      // A run that winds down gets a second Ctrl-C, which counts only after a second.
      listeners.add(
        (line) => /Ichor starts no further change/.test(line) && setTimeout(() => child.kill('SIGINT'), 1_200),
      );
      return ended;
    },
  };
}

export function commandOf(child: ChildProcess, onLine: (line: string) => void): Command {
  for (const input of [child.stdout, child.stderr]) if (input !== null) createInterface({ input }).on('line', onLine);
  return { ended: once(child, 'close').then(([code]) => code), kill: (signal) => child.kill(signal) };
}

export type ManualTask = NonNullable<Extract<RunEvent, { kind: 'step-progress' }>['manual']>;

/** `cp-1 step-done: EVIDENCE` */
function linesOf(event: RunEvent): readonly string[] {
  if (event.kind === 'observed') return [];
  if (event.kind === 'plan')
    return [
      `plan: ${event.plan.steps.map(({ id }) => id).join(', ')}`,
      ...event.plan.findings.map(({ message }) => `finding: ${message}`),
    ];

  const fields = Object.entries(event.kind === 'condition' ? event.condition : event);
  const words = fields.filter(
    ([key, value]) => typeof value === 'string' && !['runId', 'node', 'step', 'kind'].includes(key),
  );

  return [`${event.node ?? 'cluster'} ${event.kind}: ${words.map(([, value]) => value).join(' | ')}`];
}
