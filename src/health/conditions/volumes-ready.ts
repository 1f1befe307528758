/** Every configured volume is ready, and user volumes are also mounted. */
import type { NodeSpec, Volume } from '../../spec/model.ts';
import { skipped, type HealthCheck, type HealthInput, type OpenNode } from '../check.ts';
import { checkEveryNode } from '../every-node.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { mountStatusKind, volumeStatusKind } from '../../talos-api/resources/volumes.ts';
import { isVolumeOf, VOLUME_KINDS } from '../../talos/volume-ids.ts';
import { isVolumePending, pendingOn } from '../pending-edits.ts';

export const volumesReady: HealthCheck = {
  name: 'volumes-ready',
  title: 'volumes are ready',
  stage: 'ready',
  check: (input) => {
    const nodes = input.nodes.filter(({ spec }) => spec.platform !== 'container');
    if (nodes.length === 0) return Promise.resolve(skipped('containers have directories instead of volumes'));
    return checkEveryNode(input, nodes, (node) => problemOf(node, input));
  },
};

async function problemOf(node: OpenNode, { pending, signal }: HealthInput): Promise<string | undefined> {
  const [statuses, mounts] = await Promise.all([
    readAll(node.session, volumeStatusKind, { signal }),
    readAll(node.session, mountStatusKind, { signal }),
  ]);
  const known = new Map(statuses.map((status) => [status.id, status]));
  const mounted = new Set(mounts.map(({ volume }) => volume));

  // Check the volumes in the spec, and those added by patches.
  const ids = new Set([
    ...declaredIds(node.spec).filter((id) => !isVolumePending(pendingOn(pending, node.spec.name), id)),
    ...[...known.keys()].filter((id) => id === 'EPHEMERAL' || !isVolumeOf(id, 'system')),
  ]);
  const problems = [...ids].flatMap((id) => {
    const status = known.get(id);
    if (status === undefined) return [`${id} does not exist`];
    const { phase, type, errorMessage } = status;
    if (phase !== 'ready') return [`${id} is ${phase}${errorMessage === '' ? '' : ` (${errorMessage})`}`];
    const isMounted = !id.startsWith('u-') || mounted.has(id) || type === 'directory';
    return isMounted ? [] : [`${id} is not mounted`];
  });

  return problems.length === 0 ? undefined : problems.join('; ');
}

function declaredIds({ volumes }: NodeSpec): readonly string[] {
  return volumes.filter(({ kind, name }) => kind !== 'system' || name === 'EPHEMERAL').map(volumeId);
}

export function volumeId({ kind, name }: Volume): string {
  return `${VOLUME_KINDS[kind].prefix}${name}`;
}
