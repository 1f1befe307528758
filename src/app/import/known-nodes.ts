/** Keeps the nodes of an earlier survey in a later one. Without that, a dead node would vanish whenever no list shows it. Pure. */
import type { Role } from '../../spec/model.ts';
import type { SilentNode, Survey } from './read-cluster.ts';

export interface KnownNode {
  readonly name: string;
  readonly role: Role;
  readonly address?: string;
}

/**
 * A known node leaves only if it does not answer, and the lists that must have it were read and lack it: the Nodes of Kubernetes, and for a
 * control plane also the members of etcd. One that stays keeps its name, although a list may have only its address.
 */
export function withKnownNodes(survey: Survey, known: readonly KnownNode[]): Survey {
  const absent = known.filter(
    ({ name, address }) =>
      !survey.nodes.some(({ hostname, config }) => hostname === name || config.address === address),
  );
  const kept = absent.flatMap((node): readonly SilentNode[] => {
    const entries = survey.silent.filter((entry) => isEntryOf(entry, node));
    const listed = entries.find(({ role }) => role !== undefined);
    const isUncertain = survey.unread.some(({ place }) => place === 'Kubernetes' || node.role === 'controlplane');
    if (listed === undefined && !isUncertain) return [];

    const addresses = listed?.addresses ?? (node.address === undefined ? [] : [node.address]);
    return [{ name: node.name, role: node.role, addresses, why: entries[0]?.why ?? 'it has no address' }];
  });
  const others = survey.silent.filter((entry) => !absent.some((node) => isEntryOf(entry, node)));

  return { ...survey, silent: [...kept, ...others] };
}

function isEntryOf({ name, addresses }: SilentNode, node: KnownNode): boolean {
  return name === node.name || addresses.includes(node.address ?? '');
}
