/** Tests new time servers before a node gets them. */
import { IchorError } from '../../base/errors.ts';
import { whyNoTimeServer } from '../../observe/probes/network-tests.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { timeStatusKind } from '../../talos-api/resources/time.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import type { OpenNode } from '../core/step/change-node.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export function timeServersIn(config: string): readonly string[] {
  return effectiveConfig(configValues(config) ?? []).timeservers;
}

/** Refuses unreachable time servers: the node would stay in sync for now, but hang at its next boot. `running` is the node's config. */
export async function refuseSilentTimeServers(
  node: OpenNode,
  running: string,
  servers: readonly string[],
): Promise<void> {
  if (servers.length === 0 || servers.join() === timeServersIn(running).join()) return;
  if ((await readOne(node.session, timeStatusKind, undefined, node.options))?.isOff !== false) return;

  const why = await whyNoTimeServer(node, servers);
  if (why === undefined) return;

  throw new IchorError('failed', `${node.name} cannot reach any of its new time servers (${why})`, {
    hint: `${NOTHING_CHANGED} Correct the time servers in the file, and run this again.`,
  });
}
