/** Arms nodes, so that they receive their config without confirmation. */
import { IchorError } from '../../base/errors.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { RunningConfigServer } from './config-server.ts';
import type { ServerHost } from './host.ts';

export interface Arming {
  readonly nodes: readonly string[];
  /** How long the armed nodes may fetch their config. */
  readonly ms: number;
}

/** Returns the node names. Throws if a node has no MAC, UUID or serial, since any machine could then get its config. */
export function nodesToArm(nodes: readonly NodeSpec[]): readonly string[] {
  return nodes.map((node) => {
    if (isIdentified(node)) return node.name;
    throw new IchorError('invalid-input', `the cluster file does not identify the machine of ${node.name}`, {
      hint: 'Give the node a `mac`, `uuid` or `serial` in the cluster file.',
    });
  });
}

export function isIdentified({ identity: { macs, uuid, serial } }: NodeSpec): boolean {
  return macs.length > 0 || uuid !== undefined || serial !== undefined;
}

/** Arms the nodes at startup. A node whose arming period has not ended is not armed again, so a restart never extends that period. */
export async function armAtStart(
  host: ServerHost,
  { server, deliveries }: Pick<RunningConfigServer, 'server' | 'deliveries'>,
  { nodes, ms }: Arming,
  now: number,
): Promise<void> {
  for (const node of nodes) {
    const { until = 0, servedAt, isInstalled } = deliveries.get(node) ?? {};
    if (isInstalled === true) host.inform(`${node} is installed: its config is no longer served`);
    else if (until <= now) await server.arm(node, ms);
    else
      host.inform(
        servedAt === undefined
          ? `${node} is still armed, until ${new Date(until).toLocaleTimeString('en-GB')}`
          : `${node} already received its config since it was last armed; type \`arm ${node}\` here to serve the config again`,
      );
  }
}
