/** The fleet pages: a list of all clusters, and a list of all their nodes. */
import type { ClusterSummary, FleetView, NodesView } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { Figures, Loaded, Notes, Prose, Rollout, State, RelativeTime } from '../parts/basics.tsx';
import { Table, type Column } from '../parts/list.tsx';
import { NodeTable } from '../parts/node-table.tsx';
import { clusterLink } from '../route.ts';
import { counted } from '../words.ts';

const TONES = ['good', 'warning', 'bad', 'idle'] as const;

const COLUMNS: readonly Column<ClusterSummary>[] = [
  [
    'Cluster',
    ({ name, file }) => (
      <>
        <a class="name" href={clusterLink(name)}>
          {name}
        </a>
        <p class="dim wide">{file}</p>
      </>
    ),
  ],
  [
    'State',
    (one) => (
      <>
        <State of={one} />
        <p class="dim cause">
          <Prose text={one.cause ?? ''} />
        </p>
      </>
    ),
  ],
  ['Nodes', (one) => <NodeBar of={one} />, 'tight wide'],
  ['Talos', ({ talos }) => talos.map((version) => <p>{version}</p>), 'mono wide'],
  ['Kubernetes', ({ kubernetes }) => kubernetes.map((version) => <p>{version}</p>), 'mono wide'],
  [
    'Changes',
    (one) => (
      <>
        <Changes of={one} />
        <p>
          <Rollout of={one.rollout} />
        </p>
      </>
    ),
  ],
  [
    'etcd backup',
    ({ backupAt, backupSchedule }) => (
      <>
        {backupAt === undefined ? <span class="dim">-</span> : <RelativeTime at={backupAt} />}
        <p class="dim">{backupSchedule?.word}</p>
      </>
    ),
    'tight wide',
  ],
];

export function FleetPage({ fleet: { clusters, notes } }: { readonly fleet: FleetView }) {
  const sum = (count: (one: ClusterSummary) => number | boolean): number =>
    clusters.reduce((total, one) => total + Number(count(one)), 0);
  const unseen = sum(({ tone }) => tone === 'idle' || tone === 'busy');
  const troubled = sum(({ tone }) => tone === 'bad' || tone === 'warning');
  const down = sum(({ nodes }) => nodes.bad);
  const unobserved = sum(({ nodes }) => nodes.idle);
  const allNodes = sum(({ nodes }) => nodes.good + nodes.warning + nodes.bad + nodes.idle);

  return (
    <>
      <header class="title">
        <h1>Fleet</h1>
      </header>
      <Notes notes={notes} />
      <Figures
        figures={[
          [
            'Clusters healthy',
            `${sum(({ tone }) => tone === 'good')} of ${clusters.length}`,
            unseen > 0 ? `${unseen} not observed here` : `${counted(troubled, 'cluster')} needing attention`,
          ],
          [
            'Nodes ready',
            `${sum(({ nodes }) => nodes.good).toLocaleString('en')} of ${allNodes.toLocaleString('en')}`,
            `${down} down${unobserved === 0 ? '' : `, ${unobserved.toLocaleString('en')} not observed`}`,
          ],
          ...(clusters.some(({ hasFile }) => hasFile)
            ? [
                [
                  'Changes pending',
                  sum(({ plan }) => plan?.tone === 'warning'),
                  'clusters that differ from their file',
                ] as const,
              ]
            : []),
          ['Runs', sum(({ run }) => run !== undefined), 'in progress'],
        ]}
      />
      <Table
        title="Clusters"
        items={clusters}
        columns={COLUMNS}
        textOf={(one) =>
          [
            one.name,
            one.file,
            one.word,
            one.plan?.word,
            one.rollout?.word,
            one.rollout?.commit,
            ...one.talos,
            ...one.kubernetes,
          ].join(' ')
        }
        empty="There is no cluster file."
      />
    </>
  );
}

function NodeBar({ of: { nodes, count } }: { readonly of: ClusterSummary }) {
  return (
    <>
      {count}
      <span class="shares" aria-hidden="true">
        {TONES.map((tone) => nodes[tone] > 0 && <i class={tone} style={{ flexGrow: nodes[tone] }} />)}
      </span>
    </>
  );
}

function Changes({ of: { name, run, plan } }: { readonly of: ClusterSummary }) {
  if (run !== undefined)
    return (
      <a href={clusterLink(name, 'runs', run.id)}>
        <State of={{ tone: run.tone, word: run.command }} />
      </a>
    );

  if (plan === undefined || plan.tone === 'good') return <span class="dim">{plan?.word ?? '-'}</span>;

  return (
    <a class="link" href={clusterLink(name, 'plan')}>
      {plan.word}
    </a>
  );
}

export function NodesPage() {
  return (
    <>
      <header class="title">
        <h1>All nodes</h1>
      </header>
      <Loaded live={useLive<NodesView>('nodes')}>{({ nodes }) => <NodeTable nodes={nodes} isFleet />}</Loaded>
    </>
  );
}
