/** The table of `ichor status`, for one cluster or all. */
import type { NodeSummary, NodeUsage } from '../../src/server/ui/model.ts';
import { clusterLink } from '../route.ts';
import { State, Tags } from './basics.tsx';
import { Table, type Column } from './list.tsx';
import { memoryTotals, usageColumns } from './usage.tsx';

const CLUSTER: Column<NodeSummary> = [
  'Cluster',
  ({ cluster }) => <a href={clusterLink(cluster)}>{cluster}</a>,
  'tight',
];
const COLUMNS: readonly Column<NodeSummary>[] = [
  [
    'Node',
    ({ cluster, name }) => (
      <a class="name" href={clusterLink(cluster, 'nodes', name)}>
        {name}
      </a>
    ),
    'tight',
  ],
  [
    'State',
    (node) => (
      <>
        <State of={node} />
        <Tags words={node.marks} />
      </>
    ),
  ],
  ['Role', ({ role }) => role, 'tight wide spare'],
  [
    'Address',
    ({ address, macs, tone }) => (
      <>
        {address}
        {tone === 'bad' && macs.map((mac) => <p class="dim">{mac}</p>)}
      </>
    ),
    'mono wide',
  ],
  ['Talos', ({ talos }) => talos, 'mono'],
  ['Kubernetes', ({ kubernetes }) => kubernetes, 'mono wide spare'],
  ['etcd', ({ etcd }) => etcd, 'tight wide'],
];

interface NodeTableProps {
  readonly nodes: readonly NodeSummary[];
  readonly isFleet?: boolean;
  readonly usage?: readonly NodeUsage[];
}

export function NodeTable({ nodes, isFleet, usage = [] }: NodeTableProps) {
  return (
    <Table
      title="Nodes"
      items={nodes}
      aside={<span class="dim wide">{memoryTotals(usage)}</span>}
      columns={isFleet ? [CLUSTER, ...COLUMNS] : [...COLUMNS, ...usageColumns(usage)]}
      textOf={(node) =>
        [
          isFleet ? node.cluster : '',
          node.name,
          node.word,
          node.role,
          node.address,
          node.talos,
          node.kubernetes,
          node.etcd,
          ...node.marks,
          ...node.macs,
        ].join(' ')
      }
      empty="There are no nodes."
    />
  );
}
