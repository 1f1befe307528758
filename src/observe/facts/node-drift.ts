/** Compares a Node's labels, annotations and taints with the values that Talos intends to set. */
import { messageOf } from '../../base/errors.ts';
import { compareNodeKeys, readNodeKeys, type NodeDrift } from './node-keys.ts';
import type { KubernetesNode } from '../../kubernetes/port.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import { read, unread, type Fact } from './observation.ts';

export async function readNodeDrift(
  { spec, config }: { readonly spec: NodeSpec; readonly config: string | undefined },
  session: TalosNodeSession | undefined,
  node: KubernetesNode | undefined,
  signal: AbortSignal,
): Promise<Fact<readonly NodeDrift[]>> {
  if (session === undefined) return unread('it is only reached through another node');
  if (node === undefined) return unread('Kubernetes does not answer any more');

  try {
    return read(
      compareNodeKeys(spec, await readNodeKeys(session, { signal }, config), node),
      'NodeLabelSpecs, the Node',
    );
  } catch (reason) {
    signal.throwIfAborted();
    return unread(messageOf(reason));
  }
}
