/** `ichor etcd`: care of the cluster's database. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';

const defrag = buildCommand<OperationFlags, [], IchorContext>({
  loader: runs((operations) => operations.defrag()),
  parameters: { flags: operationFlags, aliases: { f: 'file', y: 'yes', o: 'output' } },
  docs: docsOf(
    'Defragment the database of each etcd member',
    'Members go one at a time, the leader last. A member does not answer meanwhile, so all must be healthy. It also works during an etcd alarm; `ichor apply` then clears the alarm.',
    'Exit code 0: done. 1: invalid input. 2: --dry-run found work. 3: failed on a node. 4: refused. 5: unreachable or timed out. 130: interrupted.',
  ),
});

export const etcdRoutes = buildRouteMap({ routes: { defrag }, docs: docsOf(BRIEFS.etcd) });
