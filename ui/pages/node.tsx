/** One node: hardware, disks and services; its logs; its config. */
import type { ClaimsView, ClusterView, DiskView, NodeView, PodsView } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { Card, FactList, Loaded, Notes, State, Tabs, Tags, RelativeTime } from '../parts/basics.tsx';
import { Table } from '../parts/list.tsx';
import { clusterLink, pathOf } from '../route.ts';
import { counted, percent } from '../words.ts';
import { Config, Logs } from './node-texts.tsx';
import { UsageFigures } from '../parts/usage.tsx';
import { decimalSize } from '../../src/base/byte-size.ts';

interface NodeProps {
  readonly cluster: string;
  readonly hasFile: boolean;
  readonly route: readonly string[];
}

export function NodePage({ cluster, hasFile, route }: NodeProps) {
  const [name = '', tab, log] = route;
  const path = pathOf('clusters', cluster, 'nodes', name);
  const link = clusterLink(cluster, 'nodes', name);
  const node = useLive<ClusterView>(pathOf('clusters', cluster)).data?.nodes.find((one) => one.name === name);

  return (
    <>
      <header class="title">
        <h1>
          <a href={clusterLink(cluster)}>{cluster}</a> <span class="dim">/</span> {name}
        </h1>
        {node && (
          <>
            <State of={node} />
            <Tags words={[node.role, ...node.marks]} />
            <span class="dim mono">{[node.address, ...node.macs].join(' · ')}</span>
          </>
        )}
      </header>
      <Tabs
        label="Node"
        tabs={[
          ['Machine', link, tab === undefined],
          ['Logs', `${link}/logs`, tab === 'logs'],
          ...(hasFile ? [['Config', `${link}/config`, tab === 'config'] as const] : []),
        ]}
      />
      {tab === 'logs' ? (
        <Logs path={path} link={link} log={log} />
      ) : tab === 'config' ? (
        <Config path={path} />
      ) : (
        <Machine path={path} link={link} />
      )}
    </>
  );
}

/** A card without data is left out; the notes say why it was not read. */
function Machine({ path, link }: { readonly path: string; readonly link: string }) {
  return (
    <Loaded live={useLive<NodeView>(path, 5_000)}>
      {({ notes, hardware, software, memory, usage, disks, services, links }) => (
        <>
          <Notes notes={notes} />
          <UsageFigures of={{ ...usage, memory }} />
          <div class="pair">
            <FactList title="Hardware" facts={hardware} />
            <FactList title="Software" facts={software} />
          </div>
          {disks.length > 0 && (
            <Card title="Disks">
              {disks.map((disk) => (
                <Disk disk={disk} />
              ))}
            </Card>
          )}
          <Claims path={path} />
          <Pods path={path} />
          <Table
            title="Services"
            items={services}
            columns={[
              [
                'Service',
                ({ id }) => (
                  <a class="name" href={`${link}/logs/${pathOf(id)}`}>
                    {id}
                  </a>
                ),
                'tight',
              ],
              ['State', (service) => <State of={service} />, 'tight'],
              ['Last message', ({ message }) => message, 'dim fill'],
            ]}
            textOf={({ id, word, message }) => `${id} ${word} ${message}`}
          />
          <Table
            title="Network links"
            items={links}
            columns={[
              ['Link', ({ name }) => name, 'name tight'],
              ['State', (one) => <State of={one} />, 'tight'],
              ['MAC address', ({ mac }) => mac, 'mono fill'],
            ]}
            textOf={({ name, word, mac }) => `${name} ${word} ${mac}`}
          />
        </>
      )}
    </Loaded>
  );
}

function Pods({ path }: { readonly path: string }) {
  const { data, problem } = useLive<PodsView>(`${path}/pods`, 5_000);
  const current = problem === undefined ? data : undefined;
  const pods = current?.pods ?? [];
  const unready = pods.filter(({ tone }) => tone === 'bad' || tone === 'warning').length;

  return (
    <Table
      title="Pods"
      items={pods}
      aside={
        pods.length > 0 && (
          <span class="dim">
            {unready === 0 ? counted(pods.length, 'pod') : `${unready} of ${pods.length} not ready`}
          </span>
        )
      }
      columns={[
        ['Pod', ({ name }) => name, 'name'],
        [
          'State',
          (pod) => (
            <>
              <State of={pod} />
              {pod.message !== '' && (
                <p class="dim" title={pod.message}>
                  {pod.message}
                </p>
              )}
            </>
          ),
        ],
        ['Since', ({ since }) => (since === undefined ? '-' : <RelativeTime at={since} />), 'tight wide'],
      ]}
      textOf={({ name, word, message }) => `${name} ${word} ${message}`}
      empty={current === undefined ? (problem?.text ?? 'Loading…') : 'The node has no pods.'}
    />
  );
}

/** Left out if the node has no claim. */
function Claims({ path }: { readonly path: string }) {
  const { data, problem } = useLive<ClaimsView>(`${path}/claims`, 15_000);
  return (
    <Table
      title="Claims"
      items={(problem === undefined && data?.claims) || []}
      columns={[
        ['Claim', ({ name }) => name, 'name'],
        ['Stored on', ({ place }) => place],
        ['Size', ({ size }) => size, 'tight'],
        ['Mounted here by', ({ pods }) => pods.join(', ') || '-', 'dim wide'],
      ]}
      textOf={({ name, place, pods }) => [name, place, ...pods].join(' ')}
      {...(problem !== undefined && { empty: problem.text })}
    />
  );
}

function Disk({ disk: { path, description, sizeBytes, isSystem, parts } }: { readonly disk: DiskView }) {
  const free = sizeBytes - parts.reduce((sum, part) => sum + part.sizeBytes, 0);
  // Ignore free space up to 0.5 %, since partition tables and alignment leave a little on every disk.
  const hasFree = free > sizeBytes / 200;

  return (
    <div class="disk">
      <p>
        <b class="mono">{path}</b>
        {isSystem && <span class="tag">system disk</span>}
        <span class="dim">{description}</span>
        <span class="number">{decimalSize(sizeBytes)}</span>
      </p>
      <div class="bar" aria-hidden="true">
        {parts.map(({ kind, label, sizeBytes: bytes, use }) => (
          <span class={kind} title={`${label}: ${decimalSize(bytes)}`} style={{ flexGrow: (1000 * bytes) / sizeBytes }}>
            <i style={{ width: percent(use?.usedBytes ?? 0, use?.totalBytes ?? 0) }} />
          </span>
        ))}
        {hasFree && <span class="free" style={{ flexGrow: (1000 * free) / sizeBytes }} />}
      </div>
      <ul class="legend">
        {parts.map(({ kind, label, sizeBytes: bytes, use, mountedAt }) => (
          <li class={kind} title={mountedAt}>
            {label}{' '}
            <span class="dim">
              {use === undefined
                ? decimalSize(bytes)
                : `${decimalSize(use.usedBytes)} of ${decimalSize(use.totalBytes)} used`}
            </span>
          </li>
        ))}
        {hasFree && (
          <li class="free">
            unallocated <span class="dim">{decimalSize(free)}</span>
          </li>
        )}
      </ul>
    </div>
  );
}
