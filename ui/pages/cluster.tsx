/** The frame of a cluster's pages: its state, the run in progress, and the tabs. */
import type { BootsView, ClusterSummary } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { Empty, Mark, Rollout, State, Tabs, RelativeTime } from '../parts/basics.tsx';
import { clusterLink, pathOf } from '../route.ts';
import { NodePage } from './node.tsx';
import { Overview } from './overview.tsx';
import { PlanPage } from './plan.tsx';
import { ProtectionPage } from './protection.tsx';
import { BootsPage, RunPage, RunsPage } from './runs.tsx';

interface ClusterProps {
  readonly summary: ClusterSummary;
  readonly route: readonly string[];
}

const TABS = {
  '': 'Overview',
  plan: 'Plan',
  runs: 'Runs',
  boots: 'Network boot',
  protection: 'Backups and certificates',
};

const TABS_WITHOUT_FILE = { '': TABS[''], protection: 'Certificates' };

export function ClusterPage({ summary, route }: ClusterProps) {
  const { name, hasFile, count, lostQuorum, run, observedAt, isElsewhere } = summary;
  const [tab = '', id] = route;
  if (tab === 'nodes' && id !== undefined)
    return <NodePage key={id} cluster={name} hasFile={hasFile} route={route.slice(1)} />;

  return (
    <>
      <header class="title">
        <h1>{name}</h1>
        <State of={summary} />
        {lostQuorum !== undefined && <b class="failure">{lostQuorum}</b>}
        <span class="dim">{count}</span>
        <Rollout of={summary.rollout} />
        <span class="dim number">
          {isElsewhere && <span class="tag">watched by another replica</span>}
          {observedAt !== undefined && (
            <>
              {' '}
              observed <RelativeTime at={observedAt} />
            </>
          )}
        </span>
      </header>
      <ClusterTabs cluster={name} hasFile={hasFile} tab={tab} />
      {run !== undefined && tab !== 'runs' && (
        <a class="running" href={clusterLink(name, 'runs', run.id)}>
          <Mark tone={run.tone} />
          <span>
            <b>{run.command}</b> {run.tone === 'busy' ? 'is running, started' : 'is waiting to start, planned'}{' '}
            <RelativeTime at={run.beganAt ?? run.startedAt} />
            {run.title !== undefined && `: ${run.title}`}
          </span>
          <span class="link number">Follow the run</span>
        </a>
      )}
      <Body summary={summary} route={route} />
    </>
  );
}

/** `ichor serve netboot` needs no key in the file, so a recorded boot brings its tab too. */
function ClusterTabs({
  cluster,
  hasFile,
  tab,
}: {
  readonly cluster: string;
  readonly hasFile: boolean;
  readonly tab: string;
}) {
  const { data } = useLive<BootsView>(pathOf('clusters', cluster, 'boots'), 15_000);
  const hasBoots = tab === 'boots' || (data !== undefined && (data.isInFile || data.lanes.length > 0));

  return (
    <Tabs
      label="Cluster"
      tabs={Object.entries(hasFile ? TABS : TABS_WITHOUT_FILE)
        .filter(([key]) => key !== 'boots' || hasBoots)
        .map(([key, label]) => [label, clusterLink(cluster, key), key === tab])}
    />
  );
}

function Body({ summary, route: [tab, id] }: ClusterProps) {
  const { name } = summary;
  switch (tab) {
    case undefined:
      return <Overview summary={summary} />;
    case 'plan':
      return <PlanPage cluster={name} />;
    case 'runs':
      return id === undefined ? <RunsPage cluster={name} /> : <RunPage cluster={name} id={id} />;
    case 'boots':
      return <BootsPage cluster={name} />;
    case 'protection':
      return <ProtectionPage cluster={name} hasFile={summary.hasFile} />;
    default:
      return <Empty text="There is no such page." />;
  }
}
