/** Shows the nodes' resource usage. */
import type { NodeSummary, NodeUsage, Share } from '../../src/server/ui/model.ts';
import { counted, percent, size, span } from '../words.ts';
import { Figures } from './basics.tsx';
import type { Column } from './list.tsx';
import { decimalSize } from '../../src/base/byte-size.ts';

/** Columns for the table of a cluster's nodes. */
export function usageColumns(nodes: readonly NodeUsage[]): readonly Column<NodeSummary>[] {
  const byName = new Map(nodes.map((one) => [one.name, one]));
  return [
    ['Load (5 min)', ({ name }) => <Load of={byName.get(name)} />, 'tight wide'],
    ['Memory', ({ name }) => <UsageMeter share={byName.get(name)?.memory} />, 'tight wide'],
    [
      'Fullest volume',
      ({ name }) => {
        const disk = byName.get(name)?.disk;
        return (
          <span title={disk?.mountedAt}>
            <UsageMeter share={disk} format={decimalSize} />
            {disk && <p class="dim">{disk.volume}</p>}
          </span>
        );
      },
      'tight wide',
    ],
  ];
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

export function memoryTotals(nodes: readonly NodeUsage[]): string {
  const sum = (part: keyof Share): number => nodes.reduce((total, { memory }) => total + (memory?.[part] ?? 0), 0);
  return sum('totalBytes') === 0 ? '' : `${size(sum('usedBytes'))} of ${size(sum('totalBytes'))} total memory`;
}

function Load({ of }: { readonly of: NodeUsage | undefined }) {
  const value = of?.load?.[1];
  const processors = of?.processors;
  if (value === undefined || processors === undefined) return <>{value?.toFixed(2) ?? '-'}</>;
  return <Meter text={`${value.toFixed(2)} on ${counted(processors, 'CPU')}`} width={percent(value, processors)} />;
}

function UsageMeter({ share, format = size }: { readonly share: Share | undefined; readonly format?: typeof size }) {
  if (share === undefined) return <>-</>;
  return (
    <Meter
      text={`${format(share.usedBytes)} of ${format(share.totalBytes)}`}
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
