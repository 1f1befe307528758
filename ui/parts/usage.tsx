/** Shows the nodes' resource usage. */
import type { NodeUsage, Share, UsageView } from '../../src/server/ui/model.ts';
import { useLive } from '../api.ts';
import { clusterLink, pathOf } from '../route.ts';
import { counted, percent, size, span } from '../words.ts';
import { Figures, Loaded, Notes } from './basics.tsx';
import { Table } from './list.tsx';

export function Usage({ cluster }: { readonly cluster: string }) {
  return (
    <Loaded live={useLive<UsageView>(pathOf('clusters', cluster, 'usage'), 5_000)}>
      {({ nodes, notes }) => (
        <>
          <Table
            title="Usage"
            items={nodes}
            aside={<span class="dim">{totals(nodes)}</span>}
            columns={[
              [
                'Node',
                ({ name }) => (
                  <a class="name" href={clusterLink(cluster, 'nodes', name)}>
                    {name}
                  </a>
                ),
                'tight',
              ],
              ['Load (5 min)', ({ load, processors }) => <Load value={load?.[1]} processors={processors} />],
              ['Memory', ({ memory }) => <UsageMeter share={memory} />],
              ['etcd database', ({ etcd }) => <UsageMeter share={etcd} />, 'wide'],
              ['Uptime', uptime, 'tight'],
            ]}
            textOf={({ name }) => name}
            empty="No configured node is reachable."
          />
          <Notes notes={notes} />
        </>
      )}
    </Loaded>
  );
}

export function UsageFigures({ of }: { readonly of: NodeUsage }) {
  const { load, memory, etcd } = of;
  if (load === undefined && memory === undefined) return null;
  return (
    <Figures
      figures={[
        ['Load', load?.map((one) => one.toFixed(2)).join(' · ') ?? '-', 'over 1, 5 and 15 minutes'],
        ['Memory', memory ? size(memory.usedBytes) : '-', memory && `of ${size(memory.totalBytes)} used`],
        ['Uptime', uptime(of), 'since the last boot'],
        [
          'etcd database',
          etcd ? size(etcd.usedBytes) : '-',
          etcd ? `of a quota of ${size(etcd.totalBytes)}` : 'none reported',
        ],
      ]}
    />
  );
}

function uptime({ uptimeMs }: NodeUsage): string {
  return uptimeMs === undefined ? '-' : span(uptimeMs / 1000);
}

function totals(nodes: readonly NodeUsage[]): string {
  const sum = (part: keyof Share): number => nodes.reduce((total, { memory }) => total + (memory?.[part] ?? 0), 0);
  return sum('totalBytes') === 0 ? '' : `${size(sum('usedBytes'))} of ${size(sum('totalBytes'))} total memory`;
}

function Load({ value, processors }: { readonly value: number | undefined; readonly processors: number | undefined }) {
  if (value === undefined || processors === undefined) return <>{value?.toFixed(2) ?? '-'}</>;
  return <Meter text={`${value.toFixed(2)} on ${counted(processors, 'CPU')}`} width={percent(value, processors)} />;
}

function UsageMeter({ share }: { readonly share: Share | undefined }) {
  if (share === undefined) return <>-</>;
  return (
    <Meter
      text={`${size(share.usedBytes)} of ${size(share.totalBytes)}`}
      width={percent(share.usedBytes, share.totalBytes)}
    />
  );
}

function Meter({ text, width }: { readonly text: string; readonly width: string }) {
  return (
    <>
      {text}
      <span class="meter" aria-hidden="true">
        <i style={{ width }} />
      </span>
    </>
  );
}
