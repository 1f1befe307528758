/** `ichor drill …`: causes a failure on purpose, and measures the recovery. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { nodeParameter } from '../node-argument.ts';
import { RUN_EXIT_CODES } from '../shared-help.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';

const vip = buildCommand<OperationFlags, [], IchorContext>({
  loader: async () => (await import('./drill-vip.run.ts')).runDrillVip,
  parameters: {
    flags: operationFlags,
    aliases: { f: 'file', y: 'yes', o: 'output' },
  },
  docs: docsOf(
    'Trigger a VIP failover, and measure the downtime of the Kubernetes API',
    'The control plane that holds the VIP releases it and keeps running. Connections through the VIP are dropped. A failover after a real power cut takes longer, up to a minute.',
    'Ichor restores the node’s config at the end, even after Ctrl-C. If this computer fails, Talos restores it within three minutes. With kube-vip, the drill deletes the kube-vip pod instead.',
    'Exit code 0: another control plane serves the VIP. 1: invalid input. 2: --dry-run found changes. 3: no node took over the VIP. 4: refused. 5: unreachable. 130: interrupted.',
  ),
});

const node = buildCommand<OperationFlags, [string], IchorContext>({
  loader: runs(({ drillNode }, _, name) => drillNode({ node: name })),
  parameters: {
    flags: operationFlags,
    aliases: { f: 'file', y: 'yes', o: 'output' },
    positional: { kind: 'tuple', parameters: [nodeParameter] },
  },
  docs: docsOf(
    'Reboot a node without a drain, and measure how the cluster recovers',
    'The node boots through its firmware, as after a power cut. Its pods are not evicted, and PodDisruptionBudgets do not apply. Ichor first checks quorum, storage and gates, as for `ichor reboot`.',
    'The report shows how long the endpoint was down, the Node was NotReady and pods were Pending.',
    RUN_EXIT_CODES,
  ),
});

export const drillRoutes = buildRouteMap({ routes: { vip, node }, docs: docsOf(BRIEFS.drill) });
