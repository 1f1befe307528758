/** Small components shared by all pages. Text always goes into text nodes, and is never parsed as markup anywhere in the UI. */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Badge, ClusterSummary, Facts, Note, Tone } from '../../src/server/ui/model.ts';
import type { Live } from '../api.ts';
import { dateTime, relative } from '../words.ts';

/** Each tone has a shape of its own, so that colour is never the only sign. */
const SHAPES: Readonly<Record<Tone, string>> = {
  good: 'M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13M5.3 8.2l1.9 1.9 3.5-4',
  warning: 'M8 2 1.5 13.5h13zM8 6.5v3M8 11.5v.1',
  bad: 'M5.3 1.5h5.4l3.8 3.8v5.4l-3.8 3.8H5.3l-3.8-3.8V5.3zM5.8 5.8l4.4 4.4M10.2 5.8l-4.4 4.4',
  busy: 'M8 1.5A6.5 6.5 0 1 1 1.5 8',
  idle: 'M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13M5.5 8h5',
};

export function Mark({ tone }: { readonly tone: Tone }) {
  return (
    <svg class={`mark ${tone}`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={SHAPES[tone]} />
    </svg>
  );
}

export function State({ of: { tone, word } }: { readonly of: Badge }) {
  return (
    <span class={`state ${tone}`}>
      <Mark tone={tone} />
      {word}
    </span>
  );
}

export function Rollout({ of }: { readonly of: ClusterSummary['rollout'] }) {
  if (of === undefined) return null;
  return (
    <span title={of.message}>
      <State of={{ tone: of.tone, word: `${of.commit === undefined ? 'file' : `commit ${of.commit}`} ${of.word}` }} />
    </span>
  );
}

export function Tags({ words }: { readonly words: readonly string[] }) {
  return (
    <>
      {words.map((word) => (
        <span class="tag">{word}</span>
      ))}
    </>
  );
}

/** Renders a message from Ichor. Text in backticks is shown as code, as is a message that is just a command. */
export function Prose({ text }: { readonly text: string }) {
  if (/^ichor [^`]*[^.]$/.test(text)) return <code>{text}</code>;
  return <>{text.split(/`([^`]+)`/).map((part, index) => (index % 2 === 0 ? part : <code>{part}</code>))}</>;
}

export function RelativeTime({ at }: { readonly at: number }) {
  return <time title={dateTime(at)}>{relative(at)}</time>;
}

interface CardProps {
  readonly title: string;
  readonly aside?: ComponentChildren;
  readonly children?: ComponentChildren;
}

export function Card({ title, aside, children }: CardProps) {
  return (
    <section class="card" aria-label={title}>
      <header>
        <h2>{title}</h2>
        {aside}
      </header>
      {children}
    </section>
  );
}

interface FoldProps extends CardProps {
  readonly isOpen?: boolean;
  /** The card replaces the control that had the keyboard's focus. */
  readonly takesFocus?: boolean;
}

/** A card that shows only its title and `aside` until it is opened. */
export function Fold({ title, aside, isOpen, takesFocus, children }: FoldProps) {
  const summary = useRef<HTMLElement>(null);
  useEffect(() => {
    if (takesFocus === true) summary.current?.focus();
  }, [takesFocus]);

  return (
    <details class="card" aria-label={title} open={isOpen}>
      <summary ref={summary}>
        <h2>{title}</h2>
        <span class="dim">{aside}</span>
      </summary>
      {children}
    </details>
  );
}

export function Empty({ text }: { readonly text: string }) {
  return (
    <p class="empty">
      <Prose text={text} />
    </p>
  );
}

/** The number of notes shown at first. A large cluster can have a note for each node. */
const MAX_NOTES = 6;

export function Notes({ notes }: { readonly notes: readonly Note[] }) {
  const [hasAll, setAll] = useState(false);
  if (notes.length === 0) return null;

  return (
    <ul class="notes">
      {(hasAll ? notes : notes.slice(0, MAX_NOTES)).map(({ tone, text, hint, began }) => (
        <li class={tone}>
          <Mark tone={tone} />
          <div>
            <Prose text={text} />
            {began !== undefined && (
              <span class="dim">
                {' '}
                {began.mayBeOlder ? 'This was already the case when Ichor started watching, ' : 'It began '}
                <RelativeTime at={began.since} />.
              </span>
            )}
            {hint !== undefined && (
              <p class="dim">
                <Prose text={hint} />
              </p>
            )}
          </div>
        </li>
      ))}
      {notes.length > MAX_NOTES && (
        <li class="idle more">
          <button type="button" onClick={() => setAll(!hasAll)}>
            {hasAll ? 'Show fewer' : `Show ${notes.length - MAX_NOTES} more`}
          </button>
        </li>
      )}
    </ul>
  );
}

export function FactList({ title, facts }: { readonly title: string; readonly facts: Facts }) {
  if (facts.length === 0) return null;
  return (
    <Card title={title}>
      <dl class="facts">
        {facts.map(([label, value]) => (
          <>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </>
        ))}
      </dl>
    </Card>
  );
}

export function Figures({
  figures,
}: {
  readonly figures: readonly (readonly [string, ComponentChildren, ComponentChildren])[];
}) {
  return (
    <dl class="figures">
      {figures.map(([label, value, detail]) => (
        <div>
          <dt>{label}</dt>
          <dd class="value">{value}</dd>
          <dd class="dim">{detail}</dd>
        </div>
      ))}
    </dl>
  );
}

interface LoadedProps<T> {
  readonly live: Live<T>;
  readonly children: (data: T) => ComponentChildren;
}

/** Shows any error above the last data received. An unreachable server is not reported here, but once at the top of the page. */
export function Loaded<T>({ live: { data, problem, isOffline }, children }: LoadedProps<T>) {
  return (
    <>
      {problem !== undefined && isOffline !== true && <Notes notes={[problem]} />}
      {data !== undefined && children(data)}
      {data === undefined && problem === undefined && (
        <p class="empty loading" role="status">
          Loading…
        </p>
      )}
    </>
  );
}

type Tab = readonly [label: string, href: string, isCurrent: boolean];

export function Tabs({ label, tabs }: { readonly label: string; readonly tabs: readonly Tab[] }) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map(([text, href, isCurrent]) => (
        <a href={href} aria-current={isCurrent ? 'page' : undefined}>
          {text}
        </a>
      ))}
    </nav>
  );
}
