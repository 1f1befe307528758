/** The runs in the journal, one run as a timeline, and the network boots. */
import { roughDuration } from '../../src/base/duration.ts';
import type { BootsView, RunSummary, RunsView, RunView } from '../../src/server/ui/model.ts';
import { now, useLive } from '../api.ts';
import { Loaded, Prose, State, RelativeTime } from '../parts/basics.tsx';
import { Table } from '../parts/list.tsx';
import { Timeline } from '../parts/timeline.tsx';
import { clusterLink, pathOf } from '../route.ts';
import { counted, duration, percent } from '../words.ts';

function runDurationText({ beganAt, endedAt = now() }: RunSummary): string {
  return duration(Math.max(0, endedAt - (beganAt ?? endedAt)));
}

export function RunsPage({ cluster }: { readonly cluster: string }) {
  return (
    <Loaded live={useLive<RunsView>(pathOf('clusters', cluster, 'runs'))}>
      {({ runs, hasOlder }) => (
        <Table
          title="Runs"
          items={runs}
          aside={hasOlder && <span class="dim">{`the newest ${runs.length}`}</span>}
          columns={[
            [
              'Run',
              ({ id, title, command, commit }) => (
                <a href={clusterLink(cluster, 'runs', id)}>
                  <span class="name">{title ?? command}</span>{' '}
                  {commit !== undefined && <span class="tag mono">{commit}</span>}
                  {title !== undefined && <p class="dim">{command}</p>}
                </a>
              ),
            ],
            ['State', (run) => <State of={run} />, 'tight'],
            ['Started', ({ startedAt }) => <RelativeTime at={startedAt} />, 'tight'],
            ['Took', runDurationText, 'tight wide'],
            ['Result', ({ message }) => <Prose text={message} />, 'dim wide'],
          ]}
          textOf={({ title = '', command, commit = '', word, message }) =>
            `${title} ${command} ${commit} ${word} ${message}`
          }
          empty="This cluster has no recorded runs. A run appears here as soon as it starts."
        />
      )}
    </Loaded>
  );
}

export function RunPage({ cluster, id }: { readonly cluster: string; readonly id: string }) {
  return (
    <Loaded live={useLive<RunView>(pathOf('clusters', cluster, 'runs', id), 1_000)}>
      {(run) => (
        <>
          <Headline run={run} />
          <Timeline
            title="Timeline"
            lanes={run.lanes}
            from={run.beganAt ?? run.startedAt}
            empty={run.endedAt === undefined ? 'The run has no plan yet.' : 'The run had no steps.'}
          />
          <Table
            title="Events"
            items={run.events}
            columns={[
              ['After', ({ at }) => duration(Math.max(0, at - (run.beganAt ?? run.startedAt))), 'dim tight'],
              ['Node', ({ node }) => node, 'name tight'],
              [
                'Event',
                ({ text, tone }) => (
                  <span class={tone === 'bad' ? 'failure' : undefined}>
                    <Prose text={text} />
                  </span>
                ),
                'fill',
              ],
            ]}
            textOf={({ node, text }) => `${node} ${text}`}
            empty="No step has started."
          />
        </>
      )}
    </Loaded>
  );
}

function Headline({ run }: { readonly run: RunView }) {
  return (
    <section class="card headline">
      <h2>
        {run.title ?? run.command}
        <State of={run} />
        <span class="dim number">{`${run.stepsDone} of ${counted(run.stepsAll, 'step')}, ${runDurationText(run)}`}</span>
      </h2>
      <span class={`meter ${run.tone}`} aria-hidden="true">
        <i style={{ width: percent(run.stepsDone, run.stepsAll) }} />
      </span>
      <p class="dim">
        {run.title === undefined ? (
          'Started'
        ) : (
          <>
            <code>{run.command}</code> started
          </>
        )}{' '}
        <RelativeTime at={run.startedAt} />
        {run.endedAt === undefined && run.stepsAll > 0 && `, planned to take about ${roughDuration(run.estimateMs)}`}
      </p>
      {run.message !== '' && (
        <p>
          <Prose text={run.message} />
        </p>
      )}
      {run.hint !== undefined && (
        <p>
          <Prose text={run.hint} />
        </p>
      )}
    </section>
  );
}

export function BootsPage({ cluster }: { readonly cluster: string }) {
  return (
    <Loaded live={useLive<BootsView>(pathOf('clusters', cluster, 'boots'), 1_000)}>
      {({ lanes }) => (
        <Timeline title="Latest network boots" lanes={lanes} empty="No machine has booted from Ichor's boot server." />
      )}
    </Loaded>
  );
}
