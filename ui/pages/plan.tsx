/** What `ichor apply` would do, what it would cost, and which settings differ. */
import type { ComponentChildren } from 'preact';
import type { PlanView } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { Card, Loaded, Mark, Notes, Prose } from '../parts/basics.tsx';
import { Differences } from '../parts/differences.tsx';
import { List, Table } from '../parts/list.tsx';
import { pathOf } from '../route.ts';

const SIGNS = { add: '+', change: '~', upgrade: '↑', remove: '−' };

export function PlanPage({ cluster }: { readonly cluster: string }) {
  return (
    <Loaded live={useLive<PlanView>(pathOf('clusters', cluster, 'plan'))}>
      {(plan) => (
        <>
          <section class="card headline">
            <h2>
              <Mark tone={plan.tone} />
              {plan.headline}
            </h2>
            {plan.command !== undefined && plan.tone !== 'idle' && (
              <p class="dim">
                {plan.duration !== undefined && `About ${plan.duration}. `}This page changes nothing. To apply the plan,
                run <code>{plan.command}</code>
              </p>
            )}
          </section>
          <Notes notes={plan.notes} />
          {plan.differences.length > 0 && <PlanDifferences differences={plan.differences} />}
          <Sentences
            title="What a run does"
            rows={plan.outcomes.map(({ change, text }) => [<Sign change={change} />, text])}
          />
          <Sentences
            title="Risks and downtime"
            rows={plan.consequences.map(({ tone, text }) => [<Mark tone={tone} />, text])}
          />
          {plan.steps.length > 0 && (
            <Table
              title="Steps"
              items={plan.steps}
              isFolded
              columns={[
                ['#', ({ number }) => number, 'dim tight'],
                ['Node', ({ node }) => node, 'name tight wide'],
                ['Step', ({ text }) => <Prose text={text} />],
                ['Impact', ({ impact }) => <span class={`impact ${impact.tone}`}>{impact.word}</span>, 'tight'],
                ['Because', ({ reason }) => <Prose text={reason} />, 'dim wide'],
              ]}
              textOf={({ node, text, impact, reason }) => `${node} ${text} ${impact.word} ${reason}`}
              empty=""
            />
          )}
        </>
      )}
    </Loaded>
  );
}

function Sign({ change }: Pick<PlanView['outcomes'][number], 'change'>) {
  if (change === undefined) return <span class="sign" />;
  return (
    <span class={`sign ${change}`} role="img" aria-label={change}>
      {SIGNS[change]}
    </span>
  );
}

interface SentencesProps {
  readonly title: string;
  readonly rows: readonly (readonly [mark: ComponentChildren, text: string])[];
}

function Sentences({ title, rows }: SentencesProps) {
  if (rows.length === 0) return null;
  return (
    <Card title={title}>
      <ul class="rows">
        {rows.map(([mark, text]) => (
          <li>
            {mark}
            <span class="text">
              <Prose text={text} />
            </span>
          </li>
        ))}
      </ul>
    </Card>
  );
}

function PlanDifferences({ differences }: Pick<PlanView, 'differences'>) {
  return (
    <List
      title="Differences"
      items={differences}
      textOf={({ nodes, settings }) => [nodes, ...settings.map(({ place }) => place)].join(' ')}
      empty=""
    >
      {(page) =>
        page.map(({ nodes, why, settings }) => (
          <>
            <h3>
              The file differs from {nodes}.
              {why !== undefined && (
                <span class="dim">
                  {' '}
                  Not applied yet: <Prose text={why} />
                </span>
              )}
            </h3>
            <Differences settings={settings} />
          </>
        ))
      }
    </List>
  );
}
