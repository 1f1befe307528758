/** The cluster overview: a diagram of the nodes, the problems and their causes. */
import { useState } from 'preact/hooks';
import type { ClusterSummary, ClusterView, DoctorView, NodeSummary } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { Card, Empty, Figures, Loaded, Mark, Notes, Prose, State, Tags, RelativeTime } from '../parts/basics.tsx';
import { NodeTable } from '../parts/node-table.tsx';
import { clusterLink, pathOf } from '../route.ts';
import { counted } from '../words.ts';
import { Alerts } from '../parts/alerts.tsx';
import { Table } from '../parts/list.tsx';
import { Usage } from '../parts/usage.tsx';

/** Above this count, workers are drawn as squares instead of boxes. */
const MAX_BOXES = 18;

export function Overview({ summary }: { readonly summary: ClusterSummary }) {
  const { name, plan, talos, kubernetes } = summary;
  const version = (running: readonly string[], wanted: string): string =>
    running.length > 0 && running.every((one) => one === wanted) ? 'as in the file' : `the file specifies ${wanted}`;
  return (
    <Loaded live={useLive<ClusterView>(pathOf('clusters', name))}>
      {(cluster) => (
        <>
          <Notes notes={cluster.notes} />
          <Figures
            figures={[
              ['Talos', talos.join(', ') || '-', version(talos, cluster.talos)],
              ['Kubernetes', kubernetes.join(', ') || '-', version(kubernetes, cluster.kubernetes)],
              ['etcd', cluster.etcd.word, cluster.etcd.detail],
              [
                'Changes',
                plan?.tone === 'good' ? 'none' : plan?.tone === 'warning' ? 'pending' : 'unknown',
                <a class="link" href={clusterLink(name, 'plan')}>
                  {plan?.word}
                </a>,
              ],
            ]}
          />
          <Alerts cluster={name} />
          <ClusterDiagram cluster={cluster} />
          <Doctor name={name} isNeeded={summary.tone === 'bad' && summary.run === undefined} />
          <NodeTable nodes={cluster.nodes} />
          <Usage cluster={name} />
          <Addons addons={cluster.addons} />
          <GitOps synced={cluster.synced} unsynced={cluster.unsynced} />
          <Checks checks={cluster.checks} />
        </>
      )}
    </Loaded>
  );
}

function ClusterDiagram({ cluster: { nodes, vip, api, endpoint, etcd } }: { readonly cluster: ClusterView }) {
  const planes = nodes.filter(({ role }) => role === 'control plane');
  const workers = nodes.filter(({ role }) => role === 'worker');
  return (
    <section class="card picture" aria-label="Topology">
      <div class="box endpoint">
        <p>
          <b>Kubernetes API</b>
          <State of={api} />
        </p>
        <p class="mono dim">{endpoint}</p>
        {vip !== undefined && <p class="dim">{`VIP ${vip.address} on ${vip.holders.join(' and ') || 'no node'}`}</p>}
      </div>
      <div class="group">
        <h2>
          Control plane <State of={{ ...etcd, word: `etcd: ${etcd.word}` }} />
        </h2>
        <div class="boxes">
          {planes.map((node) => (
            <NodeBox node={node} />
          ))}
        </div>
      </div>
      {workers.length > 0 && (
        <div class="group">
          <h2>
            Workers{' '}
            <span class="dim">{`${workers.filter(({ tone }) => tone === 'good').length} of ${workers.length} ready`}</span>
          </h2>
          {workers.length <= MAX_BOXES ? (
            <div class="boxes">
              {workers.map((node) => (
                <NodeBox node={node} />
              ))}
            </div>
          ) : (
            // The table below has the same links for keyboards and screen readers.
            <div class="squares" aria-hidden="true">
              {workers.map(({ cluster, name, tone, word }) => (
                <a class={tone} href={clusterLink(cluster, 'nodes', name)} title={`${name}: ${word}`} tabIndex={-1} />
              ))}
            </div>
          )}
        </div>
      )}
    </section>
  );
}

function NodeBox({ node }: { readonly node: NodeSummary }) {
  return (
    <a class={`box ${node.tone}`} href={clusterLink(node.cluster, 'nodes', node.name)}>
      <p>
        <b>{node.name}</b>
        <Tags words={node.marks} />
      </p>
      <p>
        <State of={node} />
        {node.etcd !== '-' && <span class="dim">{`etcd ${node.etcd}`}</span>}
      </p>
      <p class="mono dim">{[node.address, node.talos].map((text) => text !== '-' && <span>{text}</span>)}</p>
    </a>
  );
}

/** The doctor reads the logs of every node, so it runs automatically only if the cluster has a failure. */
function Doctor({ name, isNeeded }: { readonly name: string; readonly isNeeded: boolean }) {
  const [isAsked, setAsked] = useState(false);
  if (isNeeded || isAsked) return <Diagnosis name={name} />;
  return (
    <Card
      title="Doctor"
      aside={
        <button type="button" onClick={() => setAsked(true)}>
          Examine the nodes
        </button>
      }
    />
  );
}

function Diagnosis({ name }: { readonly name: string }) {
  const live = useLive<DoctorView>(pathOf('clusters', name, 'doctor'), 10_000);
  return (
    <Card
      title="Doctor"
      aside={
        live.data && (
          <span class="dim">
            examined <RelativeTime at={live.data.at} />
          </span>
        )
      }
    >
      <Loaded live={live}>
        {({ causes, unread }) => (
          <>
            {causes.length === 0 && <Empty text="The doctor has found no problem." />}
            {causes.map((cause, index) => (
              <Cause cause={cause} isOpen={index === 0} />
            ))}
            {unread.length > 0 && (
              <details class="cause">
                <summary class="dim">{`Not examined: ${counted(unread.length, 'part')}`}</summary>
                <p class="lines">{unread.join('\n')}</p>
              </details>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Cause({ cause, isOpen }: { readonly cause: DoctorView['causes'][number]; readonly isOpen: boolean }) {
  const { tone, text, rule, why, evidence, consequences, remedy } = cause;
  return (
    <details class="cause" open={isOpen}>
      <summary>
        <Mark tone={tone} />
        <b>
          <Prose text={text} />
        </b>
        <span class="tag wide">{rule}</span>
      </summary>
      <dl class="facts">
        <dt>Why</dt>
        <dd>
          <Prose text={why} />
        </dd>
        {evidence.length > 0 && (
          <>
            <dt>Evidence</dt>
            <dd class="mono">{evidence.join('\n')}</dd>
          </>
        )}
        {consequences.length > 0 && (
          <>
            <dt>Consequences</dt>
            <dd>{consequences.join('\n')}</dd>
          </>
        )}
        <dt>Fix</dt>
        <dd>
          <Prose text={remedy} />
        </dd>
      </dl>
    </details>
  );
}

function Addons({ addons }: Pick<ClusterView, 'addons'>) {
  return (
    <Table
      title="Add-ons"
      items={addons ?? []}
      columns={[
        ['Add-on', ({ name }) => name, 'name tight'],
        ['Version', ({ version }) => version, 'mono'],
        ['Owner', ({ owner }) => owner],
        ['State', (addon) => <State of={addon} />],
      ]}
      textOf={({ name, version, owner, word }) => `${name} ${version} ${owner} ${word}`}
      empty={addons === undefined ? 'The add-ons cannot be read now.' : 'No add-on of the cluster file is installed.'}
    />
  );
}

function GitOps({ synced, unsynced }: Pick<ClusterView, 'synced' | 'unsynced'>) {
  return (
    <>
      {synced.length > 0 && (
        <Table
          title="GitOps"
          items={synced}
          columns={[
            ['Tool', ({ tool }) => tool, 'name tight'],
            ['Source', ({ source }) => source, 'mono'],
            ['Synced', (row) => row.synced, 'mono'],
          ]}
          textOf={(row) => `${row.tool} ${row.source} ${row.synced}`}
          empty=""
        />
      )}
      {unsynced.length > 0 && (
        <Table
          title="Objects not in sync"
          items={unsynced}
          columns={[
            ['Object', ({ object }) => object, 'name'],
            ['State', (one) => <State of={one} />],
            ['Reason', ({ why }) => why],
          ]}
          textOf={({ object, word, why }) => `${object} ${word} ${why}`}
          empty=""
        />
      )}
    </>
  );
}

function Checks({ checks }: Pick<ClusterView, 'checks'>) {
  if (checks.length === 0) return null;
  const passed = checks.filter(({ tone }) => tone === 'good').length;
  return (
    <details class="card checks">
      <summary>
        <h2>Health checks</h2>
        <span class="dim">{`${passed} of ${checks.length} passed`}</span>
      </summary>
      <ul>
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
    </details>
  );
}
