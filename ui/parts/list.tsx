/** Lists with a text filter and pagination. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { Card, Empty, Fold } from './basics.tsx';

const PAGE = 50;
/** Lists with more items than this get a filter box. */
const FILTER_THRESHOLD = 8;

interface ListProps<T> {
  readonly title: string;
  readonly items: readonly T[];
  /** Returns the text that the filter searches. */
  readonly textOf: (item: T) => string;
  /** The text for a list without items. Without one, such a list is left out. */
  readonly empty?: string;
  readonly aside?: ComponentChildren;
  /** For a list that needs no attention: it shows only its title and `aside` until it is opened. */
  readonly isFolded?: boolean;
}

/** A text matches if it contains every word of the filter. A leading `-` excludes a word instead. */
export function matcher(filter: string): (text: string) => boolean {
  const words = filter.toLowerCase().split(/\s+/).filter(Boolean);
  return (text) => {
    const lower = text.toLowerCase();
    return words.every((word) => (/^-./.test(word) ? !lower.includes(word.slice(1)) : lower.includes(word)));
  };
}

export function Filter({ of, onChange }: { readonly of: string; readonly onChange: (filter: string) => void }) {
  return (
    <input
      type="search"
      aria-label={`Filter ${of.toLowerCase()}`}
      aria-keyshortcuts="/"
      placeholder="Filter ( / )"
      title="All words must match. -word excludes."
      onInput={({ currentTarget }) => onChange(currentTarget.value)}
    />
  );
}

export function List<T>(props: ListProps<T> & { readonly children: (page: readonly T[]) => ComponentChildren }) {
  const { title, items, textOf, empty, aside, isFolded, children } = props;
  const [{ filter, page }, setView] = useState({ filter: '', page: 0 });
  if (items.length === 0 && empty === undefined) return null;

  const matches = matcher(filter);
  const found = filter === '' ? items : items.filter((item) => matches(textOf(item)));
  const last = Math.max(0, Math.ceil(found.length / PAGE) - 1);
  const at = Math.min(page, last);
  const shown = found.slice(at * PAGE, (at + 1) * PAGE);
  const turn = (label: string, to: number) => (
    <button
      type="button"
      aria-disabled={to < 0 || to > last}
      onClick={() => setView({ filter, page: Math.max(0, Math.min(last, to)) })}
    >
      {label}
    </button>
  );
  const filterBox = (items.length > FILTER_THRESHOLD || filter !== '') && (
    <Filter of={title} onChange={(text) => setView({ filter: text, page: 0 })} />
  );
  const body = (
    <>
      {found.length === 0 ? (
        <Empty text={items.length === 0 && empty !== undefined ? empty : 'Nothing matches the filter.'} />
      ) : (
        children(shown)
      )}
      {found.length > 0 && (last > 0 || filter !== '') && (
        <footer>
          <span role="status">{`${at * PAGE + 1}–${at * PAGE + shown.length} of ${found.length.toLocaleString('en')}`}</span>
          {last > 0 && (
            <>
              {turn('Previous', at - 1)}
              {turn('Next', at + 1)}
            </>
          )}
        </footer>
      )}
    </>
  );

  return isFolded ? (
    <Fold title={title} aside={aside}>
      {filterBox && <header>{filterBox}</header>}
      {body}
    </Fold>
  ) : (
    <Card
      title={title}
      aside={
        <>
          {aside}
          {filterBox}
        </>
      }
    >
      {body}
    </Card>
  );
}

/** `wide` columns are left out on a phone. */
export type Column<T> = readonly [title: string, cell: (item: T) => ComponentChildren, style?: string];

export function Table<T>({ columns, ...list }: ListProps<T> & { readonly columns: readonly Column<T>[] }) {
  return (
    <List {...list}>
      {(page) => (
        <div class="scroll">
          <table>
            <thead>
              <tr>
                {columns.map(([title, , style]) => (
                  <th scope="col" class={style}>
                    {title}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {page.map((item) => (
                <tr>
                  {columns.map(([, cell, style]) => (
                    <td class={style}>{cell(item)}</td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </List>
  );
}
