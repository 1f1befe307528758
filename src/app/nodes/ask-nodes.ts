/** Runs the same query on several nodes in parallel. Unreachable nodes are listed in the result instead of failing the call. */
import pLimit from 'p-limit';
import { messageOf } from '../../base/errors.ts';
import { NodeSessions } from '../../observe/discovery/node-sessions.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { Host } from '../environment/host.ts';
import { openAccess, type AccessRequest } from './access.ts';

export interface NodeAnswers<T> {
  /** The results from the nodes that responded, in the order in which the nodes were passed. */
  readonly answers: readonly T[];
  /** The nodes that could not be queried, each with the reason. */
  readonly silent: readonly { readonly node: string; readonly why: string }[];
}

export async function askNodes<T>(
  host: Host,
  request: AccessRequest,
  nodes: readonly NodeSpec[],
  question: (node: NodeSpec, session: TalosNodeSession) => Promise<T>,
): Promise<NodeAnswers<T>> {
  if (nodes.length === 0) return { answers: [], silent: [] };

  const reach = new NodeSessions((await openAccess(host, request)).way);
  const limiter = pLimit(32);
  const ask = async (
    node: NodeSpec,
  ): Promise<{ readonly answer: T } | { readonly node: string; readonly why: string }> => {
    const direct = await reach.reach(node.name, 'thorough', host.signal);
    const connection = direct.kind === 'open' ? direct : ((await reach.reachThrough(node.name, host.signal)) ?? direct);
    if (connection.kind === 'closed') return { node: node.name, why: connection.reached.why };
    if (connection.reached.kind === 'maintenance') return { node: node.name, why: 'it is in maintenance mode' };

    try {
      return { answer: await question(node, connection.session) };
    } catch (reason) {
      host.signal.throwIfAborted();
      return { node: node.name, why: messageOf(reason) };
    }
  };
  const results = await Promise.all(nodes.map((node) => limiter(() => ask(node)))).finally(() => reach.close());

  return {
    answers: results.flatMap((one) => ('answer' in one ? [one.answer] : [])),
    silent: results.flatMap((one) => ('why' in one ? one : [])),
  };
}
