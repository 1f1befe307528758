/** Connects to one node for a read-only query, and closes the connection afterwards. */
import { NodeSessions } from '../../observe/discovery/node-sessions.ts';
import type { Clock } from '../../base/system.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import { requireCluster } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import type { FileFlags, WorldFlags } from '../flags.ts';
import { openEnvironment } from '../world.ts';
import { watchFormerValues } from '../../app/nodes/former-values.ts';
import { openNode } from '../../app/nodes/open-node.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import { openAccess } from '../../app/nodes/access.ts';
import { selectNodes } from '../../app/project/cluster-file.ts';
import { learnClusterSecrets } from '../../app/credentials/references.ts';

export interface ConnectedNode {
  readonly node: string;
  readonly session: TalosNodeSession;
  readonly clock: Clock;
  /** Prepares the redactor for a log. The returned function must see each line before it is printed. */
  readonly watchLog: () => Promise<(line: string) => void>;
}

export async function askNode<T>(
  context: IchorContext,
  flags: FileFlags & WorldFlags,
  node: string,
  task: (asked: ConnectedNode) => Promise<T>,
): Promise<T> {
  const cluster = await requireCluster(context, flags.file);
  // Throws for an unknown node, listing the valid names.
  selectNodes(cluster, [node]);
  const environment = openEnvironment(context, flags);
  const bundle = await openBundle(context, cluster);
  if (environment.simulated === undefined) await learnClusterSecrets(context, cluster);
  const { way, credentials } = await openAccess(context, { cluster, bundle, environment, at: flags.at });
  using reach = new NodeSessions(way);

  const { session } = await openNode(reach, cluster, node, context.signal);
  const watchLog = () =>
    watchFormerValues(context, { cluster, bundle, environment, credentials, reach, node, session });
  return await task({ node, session, clock: environment.clock, watchLog });
}

/** Runs a streaming task, and treats a user interrupt as a normal end. */
export async function untilStopped({ signal }: IchorContext, task: () => Promise<void>): Promise<void> {
  try {
    await task();
  } catch (reason) {
    if (!signal.aborted) throw reason;
  }
}
