/** Displays run events in one of three ways: a live board on a terminal, a plain log, or NDJSON. */
import { advance, EMPTY_PROGRESS, type Progress } from '../../app/views/progress.ts';
import type { Clock } from '../../base/system.ts';
import type { EventSink, RunEvent } from '../../lifecycle/core/index.ts';
import { type IchorContext } from '../context.ts';
import type { OutputFormat } from '../flags.ts';
import { say, stderrColours, printJsonLines, redrawLines } from '../output.ts';
import { renderBoard } from './board.ts';
import { HEARTBEAT_MS, staysAboveBoard, RunLog } from './run-log.ts';
import { Said } from './said.ts';

export interface RunView {
  readonly sink: EventSink;
  /** Prints a message without disturbing the live progress board. */
  say(text: string): void;
  progress(): Progress;
  /** Pauses output for a prompt. The returned function resumes it and shows the buffered events. */
  hold(): () => void;
  /** Ends the view; the last state stays on the screen, and later events are not shown. */
  close(): void;
}

export interface RunViewOptions {
  readonly output: OutputFormat;
  /** Prints a line for every event, even on a terminal. */
  readonly verbose?: boolean;
  readonly cluster?: Progress['cluster'];
  /** What the command has printed before the run. The run adds its own lines. */
  readonly said?: Said;
}

export function createRunView(
  context: IchorContext,
  clock: Clock,
  { output, verbose, cluster, said = new Said() }: RunViewOptions,
): RunView {
  let progress: Progress = { ...EMPTY_PROGRESS, cluster };
  let isOpen = true;
  let bufferedEvents: RunEvent[] | undefined;
  const renderer = createRunRenderer(context, { clock, said, now: () => progress }, { output, verbose });
  const show = (event: RunEvent): void => {
    if (!isOpen) return;
    if (output !== 'json') progress = advance(progress, event);
    renderer.sink(event);
  };

  return {
    sink: (event) => (bufferedEvents === undefined ? show(event) : void bufferedEvents.push(event)),
    say: (text) => (isOpen && renderer.say !== undefined ? renderer.say(text) : say(context, text)),
    progress: () => progress,
    hold() {
      bufferedEvents = [];
      renderer.pause?.(true);

      return () => {
        const events = bufferedEvents ?? [];
        bufferedEvents = undefined;
        renderer.pause?.(false);
        for (const event of events) show(event);
      };
    },
    close() {
      if (isOpen) renderer.close();
      isOpen = false;
    },
  };
}

interface Run {
  readonly clock: Clock;
  readonly said: Said;
  readonly now: () => Progress;
}

/** One of the three renderers. `pause` suspends its timer-driven output. */
type RunRenderer = Pick<RunView, 'sink' | 'close'> &
  Partial<Pick<RunView, 'say'>> & { readonly pause?: (isPaused: boolean) => void };

function createRunRenderer(context: IchorContext, run: Run, { output, verbose = false }: RunViewOptions): RunRenderer {
  if (output === 'json') return createJsonView(context);
  const isLive = context.process.stderr.isTTY === true && context.env['TERM'] !== 'dumb' && !verbose;
  return isLive ? createLiveView(context, run) : createPlainView(context, run, verbose);
}

/** Coalesces calls within one event loop turn, since a hundred nodes emit hundreds of events at once. */
function oncePerTick(show: () => void): () => void {
  let isDue = false;
  return () => {
    if (isDue) return;
    isDue = true;
    setImmediate(() => {
      isDue = false;
      show();
    });
  };
}

function createJsonView(context: IchorContext): RunRenderer {
  const events: RunEvent[] = [];
  const flush = (): void => printJsonLines(context, events.splice(0));
  const flushSoon = oncePerTick(flush);

  return {
    sink(event) {
      events.push(event);
      flushSoon();
    },
    close: flush,
  };
}

function createPlainView(context: IchorContext, { now, clock, said }: Run, isVerbose: boolean): RunRenderer {
  const log = new RunLog(isVerbose, said);
  let cancel: (() => void) | undefined;
  let isPaused = false;
  const beat = (): void => {
    const line = isPaused ? undefined : log.heartbeat(now(), clock.now());
    if (line !== undefined) say(context, line);
    cancel = clock.setTimer(HEARTBEAT_MS, beat);
  };

  return {
    sink(event) {
      const line = log.lineOf(event, now());
      if (line !== undefined) say(context, line);
      if (!isVerbose) cancel ??= clock.setTimer(HEARTBEAT_MS, beat);
    },
    pause: (isNow) => void (isPaused = isNow),
    close: () => cancel?.(),
  };
}

function createLiveView(context: IchorContext, { now, clock, said }: Run): RunRenderer {
  const { stderr } = context.process;
  const colours = stderrColours(context);
  const log = new RunLog(false, said);
  let drawn = 0;
  let isPaused = false;
  let isOpen = true;
  const erase = (): void => {
    redrawLines(context, drawn, []);
    drawn = 0;
  };
  const draw = (): void => {
    if (isPaused) return;
    const size = { columns: stderr.columns || 80, rows: stderr.rows || 24 };
    const lines = renderBoard(now(), { ...size, now: clock.now(), colours });
    redrawLines(context, drawn, lines);
    drawn = lines.length;
  };
  const above = (text: string): void => {
    erase();
    say(context, text);
    draw();
  };

  // Redraw in real time, even if a simulation runs faster.
  const ticker = setInterval(draw, 250);
  ticker.unref();
  const drawSoon = oncePerTick(() => {
    if (isOpen) draw();
  });

  return {
    sink(event: RunEvent) {
      const line = staysAboveBoard(event) ? log.lineOf(event, now()) : undefined;
      if (line === undefined) drawSoon();
      else above(line);
    },
    say: above,
    pause(isNow) {
      if (isNow) erase();
      isPaused = isNow;
    },
    close() {
      isOpen = false;
      clearInterval(ticker);
      draw();
      drawn = 0;
    },
  };
}
