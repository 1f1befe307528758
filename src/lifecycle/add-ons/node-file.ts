/** Reads a file from the machine behind a Kubernetes Node, by the Talos API. */
import { IchorError } from '../../base/errors.ts';
import { wantedIp } from '../../spec/model.ts';
import { nodeObjectName } from '../../observe/facts/kubernetes-nodes.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import type { StepContext } from '../core/step/step-context.ts';

/** `node` is the Kubernetes Node name. In an adopted cluster, the file may use a different name. */
export async function readNodeFile(
  { cluster, observation, reach, signal }: StepContext,
  node: string,
  path: string,
): Promise<string> {
  const addresses = valueOf(observation.kubernetes)?.nodes.find(({ name }) => name === node)?.internalIps ?? [];
  const spec =
    cluster.nodes.find(({ name }) => nodeObjectName(name, observation) === node) ??
    cluster.nodes.find((other) => addresses.includes(wantedIp(other) ?? ''));
  const connection = spec && (await reach.reach(spec.name, 'quick', signal));
  if (connection === undefined || connection.kind === 'closed')
    throw new IchorError('unreachable', `${path} of ${node} cannot be read: its Talos API does not answer`, {
      hint: 'With Helm 3.14 or later on the PATH, Ichor does not need to read this file from a node.',
    });

  return Buffer.from(await connection.session.readFile(path, { signal })).toString('utf8');
}
