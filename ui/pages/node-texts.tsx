/** A node's logs, and its machine config with the origin of each value. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { ConfigView, LogView } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { Card, Empty, Loaded } from '../parts/basics.tsx';
import { Differences } from '../parts/differences.tsx';
import { Filter, matcher } from '../parts/list.tsx';
import { pathOf } from '../route.ts';

interface LogsProps {
  readonly path: string;
  readonly link: string;
  readonly log: string | undefined;
}

export function Logs({ path, link, log }: LogsProps) {
  const live = useLive<LogView>(`${path}/logs${log === undefined ? '' : `?name=${pathOf(log)}`}`, 3_000);
  const [filter, setFilter] = useState('');

  // Remember the list of logs, so that the dropdown stays visible and keeps the focus while another log loads.
  const logs = useRef<LogView['logs']>([]);
  logs.current = live.data?.logs ?? logs.current;
  const choice = (
    <select
      aria-label="Log"
      value={live.data?.shown ?? log}
      onChange={({ currentTarget }) => location.replace(`${link}/logs/${pathOf(currentTarget.value)}`)}
    >
      {logs.current.map(({ id, label }) => (
        <option value={id}>{label}</option>
      ))}
    </select>
  );

  return (
    <Card
      title="Logs"
      aside={
        <>
          {logs.current.length > 0 && choice}
          <Filter of="lines" onChange={setFilter} />
        </>
      }
    >
      <Loaded live={live}>{({ lines }) => <Tail lines={lines.filter(matcher(filter))} />}</Loaded>
    </Card>
  );
}

/** Scrolls to follow new lines, unless the user has scrolled up. */
function Tail({ lines }: Pick<LogView, 'lines'>) {
  const box = useRef<HTMLPreElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  });
  if (lines.length === 0) return <Empty text="No log lines." />;

  return (
    <pre
      class="log"
      ref={box}
      tabIndex={0}
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        isAtEnd.current = scrollHeight - scrollTop - clientHeight < 24;
      }}
    >
      {lines.map((line) => (
        <span>{`${line}\n`}</span>
      ))}
    </pre>
  );
}

export function Config({ path }: { readonly path: string }) {
  const [filter, setFilter] = useState('');
  const matches = matcher(filter);

  return (
    <Loaded live={useLive<ConfigView>(`${path}/config`, 5_000)}>
      {({ lines, differences }) => (
        <>
          {differences.length > 0 && (
            <Card title="The running config differs">
              <Differences settings={differences} />
            </Card>
          )}
          <Card
            title="Machine config"
            aside={
              <>
                <span class="dim wide">as the file renders it, without secrets</span>
                <Filter of="lines" onChange={setFilter} />
              </>
            }
          >
            <ol class="config">
              {lines.map(
                ({ text, origin }, index) =>
                  matches(`${text} ${origin?.text ?? ''}`) && (
                    <li class={origin?.isDefault === false ? 'set' : undefined}>
                      <span class="line" aria-hidden="true">
                        {index + 1}
                      </span>
                      <span class="yaml">{text}</span>
                      {origin && <span class="origin">{origin.text}</span>}
                    </li>
                  ),
              )}
            </ol>
          </Card>
        </>
      )}
    </Loaded>
  );
}
