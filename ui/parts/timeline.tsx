/** Draws lanes of spans on one time axis. A lane expands to a list of its steps, which is a text version of the bars. */
import type { Lane, Span } from '../../src/server/ui/model.ts';
import { now } from '../api.ts';
import { dateTime, duration, percent } from '../words.ts';
import { Mark, Prose, State } from './basics.tsx';
import { List } from './list.tsx';

interface TimelineProps {
  readonly title: string;
  readonly lanes: readonly Lane[];
  readonly empty: string;
  /** The common start time of all lanes. If absent, each lane starts at its first span. */
  readonly from?: number;
}

/** The most intervals between the ticks of the axis. */
const TICKS = 6;
const HOUR_MS = 3_600_000;
/** The round intervals that may be used between axis ticks. */
const STEPS_MS = [1, 2, 5, 10, 15, 30, 60, 120, 180, 300, 600, 900, 1_800].map((seconds) => seconds * 1000);

export function Timeline({ title, lanes, empty, from }: TimelineProps) {
  const startOf = ({ spans }: Lane): number => from ?? spans[0]?.from ?? 0;
  const lengthOf = (lane: Lane): number =>
    Math.max(0, ...lane.spans.map((span) => (span.from === undefined ? 0 : (span.to ?? now()) - startOf(lane))));

  // The axis ends with the longest lane.
  const ms = Math.max(1000, ...lanes.map(lengthOf));
  const stepMs = STEPS_MS.find((step) => step >= ms / TICKS) ?? Math.ceil(ms / TICKS / HOUR_MS) * HOUR_MS;

  return (
    <List title={title} items={lanes} textOf={({ name, word, text }) => `${name} ${word} ${text}`} empty={empty}>
      {(page) => (
        <div class="timeline">
          <div class="axis" aria-hidden="true">
            <div>
              {Array.from({ length: Math.floor(ms / stepMs) + 1 }, (_, tick) => (
                <span style={{ left: percent(tick * stepMs, ms) }}>
                  {duration(tick * stepMs).replace(/ 00 \w+$/, '')}
                </span>
              ))}
            </div>
          </div>
          {page.map((lane) => (
            <LaneRow key={lane.name} lane={lane} start={startOf(lane)} ms={ms} stepMs={stepMs} />
          ))}
        </div>
      )}
    </List>
  );
}

interface LaneProps {
  readonly lane: Lane;
  readonly start: number;
  readonly ms: number;
  readonly stepMs: number;
}

function LaneRow({ lane, start, ms, stepMs }: LaneProps) {
  const bars = lane.spans.flatMap(({ from, to = now(), tone, text }) =>
    from === undefined ? (
      []
    ) : (
      <i
        class={tone}
        title={`${text} (${duration(to - from)})`}
        style={{ left: percent(from - start, ms), width: percent(to - from, ms) }}
      />
    ),
  );
  return (
    <details class="lane">
      <summary>
        <span class="name">
          <Mark tone={lane.tone} />
          {lane.name}
        </span>
        <span class="track" aria-hidden="true" style={{ backgroundSize: percent(stepMs, ms) }}>
          {bars}
        </span>
        <span class="text">
          <Prose text={lane.text} />
        </span>
      </summary>
      <ol>
        {lane.spans.map((span) => (
          <SpanRow span={span} />
        ))}
      </ol>
    </details>
  );
}

function SpanRow({ span }: { readonly span: Span }) {
  const { from, to = now(), text } = span;
  return (
    <li>
      <State of={span} />
      <span>
        <Prose text={text} />
      </span>
      <span class="dim wide">{from !== undefined && dateTime(from)}</span>
      <span class="dim number">{from !== undefined && duration(Math.max(0, to - from))}</span>
    </li>
  );
}
