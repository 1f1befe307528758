/** What `ichor apply` would do, what it would cost, and which settings differ. */
import type { PlanView, Row } from '../../src/server/ui/model.ts';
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
          {plan.outcomes.length > 0 && (
            <Card title={plan.tone === 'idle' ? 'What a run would do' : 'Outcomes'}>
              <Rows rows={plan.outcomes} />
            </Card>
          )}
          {plan.risks.map(({ title, tone, rows }) => (
            <Card title={title} aside={tone !== 'idle' && <Mark tone={tone} />}>
              <Rows rows={rows} />
            </Card>
          ))}
          {plan.differences.length > 0 && <PlanDifferences differences={plan.differences} />}
          {plan.steps.length > 0 && (
            <Table
              title="Steps"
              items={plan.steps}
              isFolded={plan.tone === 'idle'}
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

function Rows({ rows }: { readonly rows: readonly (Row & { readonly change?: keyof typeof SIGNS | undefined })[] }) {
  return (
    <ul class="rows">
      {rows.map(({ change, label, text, note }) => (
        <li>
          {rows.some((row) => row.label !== '') && (
            <b>
              {change && (
                <span class={`sign ${change}`} role="img" aria-label={change}>
                  {SIGNS[change]}
                </span>
              )}
              {label}
            </b>
          )}
          <span class="text">
            <Prose text={text} />
          </span>
          {note !== undefined && <span class="tag">{note}</span>}
        </li>
      ))}
    </ul>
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
              {nodes}
              {why !== undefined && (
                <span class="dim">
                  {' '}
                  Not changed: <Prose text={why} />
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
