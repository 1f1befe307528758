/**
 * Updates META key 10 to match the file, so that the node has the right address after a reset. The write is immediate and has no try mode, so
 * it is limited to addresses that the node already has.
 */
import { triesConfig } from '../../../observe/facts/config-trial.ts';
import { summaryOf } from '../../../observe/facts/meta-network.ts';
import { addressesOf } from '../../../observe/facts/node-moves.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import { metaNetworkOf, metaNetworkText, NETWORK_KEY } from '../../../spec/first-boot-network.ts';
import { networkChanges, refuseSilentTimeServers } from '../../config/index.ts';
import { onNode, specOf } from '../../core/step/change-node.ts';
import { factDigests, wasPlanned, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { readRunningConfig } from '../../core/step/send-config.ts';
import { defineStep, done, due, pending } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

export const writeMeta = defineStep<NodeStep<{ hash: string }>>({
  kind: 'write-meta',
  scope: 'node',
  reads: ['metaNetwork'],
  deadlineMs: 10 * 60_000,
  traits: () => ({ isRoutine: true }),
  describe: ({ node }) => `write the first-boot network (META key 10) of ${node}`,
  judge({ node, args }, observation) {
    const fact = nodeIn(observation, node)?.facts.metaNetwork;
    if (fact?.kind !== 'read') return pending(`${node} to answer`);
    return fact.value?.hash === args.hash ? done('META key 10 matches the file') : due(`${node} to store META key 10`);
  },
  action: {
    run: onNode(async (step, context, node) => {
      const text = metaNetworkText(specOf(context, step.node)) ?? '';

      const servers = (metaNetworkOf(text)?.timeServers ?? []).flatMap(({ timeServers }) => timeServers);
      await refuseSilentTimeServers(node, await readRunningConfig(node), servers);

      await node.session.metaWrite(NETWORK_KEY, text, node.options);
    }),
  },
});

export function planMetaWrites(draft: Draft): void {
  const { cluster, observation } = draft.input;
  for (const node of cluster.nodes) {
    const text = metaNetworkText(node);
    const seen = text === undefined ? undefined : nodeIn(observation, node.name);
    if (text === undefined || seen?.facts.metaNetwork.kind !== 'read' || draft.barred.has(node.name)) continue;

    const held = valueOf(seen.facts.metaNetwork);
    const { hash, addresses } = summaryOf(text);

    // Skip a node whose network is changing: a move writes the META key itself, and other network changes must pass their trial first.
    const isChanging =
      wasPlanned(draft, `move-node/${node.name}`) || networkChanges(seen).length > 0 || triesConfig(seen);
    if (held?.hash === hash || isChanging) continue;
    if (node.hasUnmanagedLinks !== true && addresses.every((ip) => addressesOf(seen)?.includes(ip))) {
      writeMeta.add(draft, {
        node: node.name,
        args: { hash },
        because: 'META key 10 differs from the file',
        impact: 'live',
        facts: factDigests(draft, seen, ['metaNetwork']),
        waitingFor: `${node.name} to store META key 10`,
        estimateMs: ESTIMATES_MS.apply,
      });
      continue;
    }

    const change = { from: held?.addresses.join(', ') ?? 'none', to: addresses.join(', ') };
    draft.differences.push({
      node: node.name,
      differences: [{ document: 'META', path: 'key 10', change: 'changed', ...change }],
      why: "it would change the node's network with no rollback. Reinstall the node from its new boot media",
    });
  }
}
