/** The cluster overview. What is wrong stands once, at the top; what needs no attention is folded. */
import type { ClusterSummary, ClusterView, UsageView } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { Alerts } from '../parts/alerts.tsx';
import { Figures, Fold, Loaded, Notes, Prose, RelativeTime, State } from '../parts/basics.tsx';
import { Doctor } from '../parts/doctor.tsx';
import { Table } from '../parts/list.tsx';
import { NodeTable } from '../parts/node-table.tsx';
import { clusterLink, pathOf } from '../route.ts';
import { counted } from '../words.ts';

/** More add-ons than this are folded while all are ready. */
const MAX_READY_ADDONS = 3;

export function Overview({ summary }: { readonly summary: ClusterSummary }) {
  const { name } = summary;
  const usage = useLive<UsageView>(pathOf('clusters', name, 'usage'), 5_000);

  return (
    <Loaded live={useLive<ClusterView>(pathOf('clusters', name))}>
      {(cluster) => (
        <>
          <Notes notes={cluster.notes} />
          <Tiles summary={summary} cluster={cluster} />
          <NodeTable nodes={cluster.nodes} usage={(usage.problem === undefined && usage.data?.nodes) || []} />
          {(usage.data ?? usage.problem) && <Loaded live={usage}>{({ notes }) => <Notes notes={notes} />}</Loaded>}
          <div class="pair top">
            <Addons addons={cluster.addons} />
            <GitOps synced={cluster.synced} />
          </div>
          <Applications applications={cluster.applications} />
          <Updates updates={cluster.updates} />
          <Unsynced unsynced={cluster.unsynced} />
          <Doctor cluster={name} notes={cluster.notes} isNeeded={summary.tone === 'bad' && summary.run === undefined} />
          <Alerts cluster={name} />
          <Checks checks={cluster.checks} />
        </>
      )}
    </Loaded>
  );
}

function Tiles({ summary, cluster }: { readonly summary: ClusterSummary; readonly cluster: ClusterView }) {
  const { hasFile, talos, kubernetes } = summary;
  const { api, endpoint, vip, etcd } = cluster;

  return (
    <Figures
      figures={[
        ['Talos', talos.join(', ') || '-', <Version of="talos" running={talos} cluster={cluster} hasFile={hasFile} />],
        [
          'Kubernetes',
          kubernetes.join(', ') || '-',
          <Version of="kubernetes" running={kubernetes} cluster={cluster} hasFile={hasFile} />,
        ],
        [
          'Kubernetes API',
          <span class={api.tone === 'bad' ? 'failure' : undefined} title={endpoint}>
            {api.word}
          </span>,
          vip === undefined ? endpoint : `VIP ${vip.address} on ${vip.holders.join(' and ') || 'no node'}`,
        ],
        ['etcd', <span class={etcd.tone === 'bad' ? 'failure' : undefined}>{etcd.word}</span>, etcd.detail],
        ...(hasFile ? tilesOfFile(summary) : []),
      ]}
    />
  );
}

function tilesOfFile({
  name,
  plan,
  backupAt,
  backupSchedule,
}: ClusterSummary): Parameters<typeof Figures>[0]['figures'] {
  return [
    [
      'Changes',
      plan === undefined
        ? 'unknown'
        : plan.tone === 'good'
          ? 'none'
          : plan.tone === 'warning'
            ? 'pending'
            : 'none found',
      <a class="link" href={clusterLink(name, 'plan')}>
        {plan?.word}
      </a>,
    ],
    [
      'Last etcd backup',
      backupAt === undefined ? 'none found' : <RelativeTime at={backupAt} />,
      <a href={clusterLink(name, 'protection')}>
        <p class={backupSchedule?.tone === 'warning' ? 'caution' : 'link'}>{backupSchedule?.word}</p>
        <p>holds no volume data</p>
      </a>,
    ],
  ];
}

interface VersionProps {
  readonly of: 'talos' | 'kubernetes';
  readonly running: readonly string[];
  readonly cluster: ClusterView;
  readonly hasFile: boolean;
}

function Version({ of, running, cluster, hasFile }: VersionProps) {
  const wanted = cluster[of];
  const isAsInFile = running.length > 0 && running.every((one) => one === wanted);
  const { newer, isUntested } = cluster.updates.find((one) => one.name === of && one.newer !== undefined) ?? {};

  return (
    <>
      {hasFile && (isAsInFile ? 'as in the file' : `the file specifies ${wanted}`)}
      {newer !== undefined && (
        <p class="newer">{isUntested ? `${newer} is out, not tested` : `${newer} is available`}</p>
      )}
    </>
  );
}

/** Folded, since the tiles and the add-ons mark them. */
function Updates({ updates }: Pick<ClusterView, 'updates'>) {
  const available = updates.filter(({ newer }) => newer !== undefined).length;
  const counts = [
    available > 0 && `${available} available`,
    available < updates.length && `${updates.length - available} held back`,
  ];

  return (
    <Table
      title="Newer versions"
      items={updates}
      isFolded
      aside={counts.filter(Boolean).join(', ')}
      columns={[
        ['Component', ({ name, nodes }) => (nodes === undefined ? name : `${name} (${nodes})`), 'name'],
        ['Now', ({ present }) => present, 'mono tight wide'],
        ['Newer', ({ newer = '-' }) => newer, 'mono tight'],
        ['Remarks', ({ remarks }) => <Prose text={remarks.join(' ')} />, 'dim'],
        ['Known from', ({ knownFrom }) => knownFrom, 'dim tight wide'],
      ]}
      textOf={({ name, newer = '' }) => `${name} ${newer}`}
    />
  );
}

function Addons({ addons }: Pick<ClusterView, 'addons'>) {
  if (addons?.length === 0) return null;

  const isFolded =
    addons === undefined || (addons.length > MAX_READY_ADDONS && addons.every(({ tone }) => tone === 'good'));

  return (
    <Table
      title="Add-ons"
      items={addons ?? []}
      isFolded={isFolded}
      aside={isFolded && (addons === undefined ? 'not read' : `all ${addons.length} ready`)}
      columns={[
        ['Add-on', ({ name }) => name, 'name tight'],
        [
          'Version',
          ({ version, newer }) => (
            <>
              <span class="mono">{version}</span>
              {newer !== undefined && (
                <p class="dim">
                  <span class="newer">{newer} is available</span>
                </p>
              )}
            </>
          ),
        ],
        ['Owner', ({ owner }) => owner],
        [
          'State',
          (addon) => (
            <>
              <State of={addon} />
              {addon.why !== '' && (
                <p class="dim" title={addon.why}>
                  {addon.why}
                </p>
              )}
            </>
          ),
        ],
      ]}
      textOf={({ name, version, owner, word }) => `${name} ${version} ${owner} ${word}`}
      empty="The add-ons cannot be read now."
    />
  );
}

function GitOps({ synced }: Pick<ClusterView, 'synced'>) {
  return (
    <Table
      title="GitOps"
      items={synced}
      columns={[
        ['Tool', ({ tool }) => tool, 'name tight'],
        ['Source', ({ source }) => source, 'mono fill'],
        ['Synced', (row) => row.synced, 'mono'],
      ]}
      textOf={(row) => `${row.tool} ${row.source} ${row.synced}`}
    />
  );
}

function Applications({ applications }: Pick<ClusterView, 'applications'>) {
  return (
    <Table
      title="Applications"
      items={applications}
      columns={[
        ['Name', ({ name }) => name, 'name tight'],
        [
          'URL',
          ({ url }) =>
            url && (
              <a href={url} target="_blank" rel="noreferrer">
                {url}
              </a>
            ),
          'mono',
        ],
        ['Problem', ({ unready = '-' }) => <Prose text={unready} />],
      ]}
      textOf={({ name, url = '' }) => `${name} ${url}`}
    />
  );
}

/** Folded, since the top of the page names the objects that have failed. */
function Unsynced({ unsynced }: Pick<ClusterView, 'unsynced'>) {
  return (
    <Table
      title="Objects not in sync"
      items={unsynced}
      isFolded
      aside={counted(unsynced.length, 'object')}
      columns={[
        ['Object', ({ object }) => object, 'name'],
        ['State', (one) => <State of={one} />],
        ['Reason', ({ why }) => why],
      ]}
      textOf={({ object, word, why }) => `${object} ${word} ${why}`}
    />
  );
}

function Checks({ checks }: Pick<ClusterView, 'checks'>) {
  if (checks.length === 0) return null;

  const passed = checks.filter(({ tone }) => tone === 'good').length;
  return (
    <Fold title="Health checks" aside={`${passed} of ${checks.length} passed`}>
      <ul class="checks">
        {checks.map((check) => (
          <li>
            <State of={check} />
            <span>{check.title}</span>
            <span class="dim">
              <Prose text={check.message} />
            </span>
          </li>
        ))}
      </ul>
    </Fold>
  );
}
