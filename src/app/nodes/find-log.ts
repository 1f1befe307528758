/** Finds a node's log by service, container or pod name. */
import { IchorError } from '../../base/errors.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import type { ContainerInfo, LogsRequest, TalosNodeSession } from '../../talos-api/port.ts';

export interface NodeLogs {
  readonly node: string;
  /** The ids of Talos' own logs. */
  readonly ids: readonly string[];
  readonly containers: readonly ContainerInfo[];
}

export async function listLogs(session: TalosNodeSession, node: string, signal: AbortSignal): Promise<NodeLogs> {
  const [ids, containers] = await Promise.all([
    session.logIds({ signal }),
    session.containers({ signal }).catch((reason: unknown) => {
      // There are no pods in maintenance mode or early in the boot.
      if (isTalosError(reason, 'not-available-yet')) return [];
      throw reason;
    }),
  ]);
  return { node, ids: ids.toSorted(), containers };
}

export function findLog({ node, ids, containers }: NodeLogs, wanted: string): Pick<LogsRequest, 'id' | 'namespace'> {
  if (ids.includes(wanted)) return { id: wanted };

  const meant = containers.filter((container) => matchesContainer(container, wanted));
  const running = meant.filter(({ isRunning }) => isRunning);
  const [found, ...others] = running.length > 0 ? running : meant;
  if (found === undefined)
    throw new IchorError('not-found', `${node} has no log named \`${wanted}\``, {
      hint: `\`ichor logs ${node}\` lists the node's logs. A service that never ran has no log.`,
    });

  if (others.length > 0)
    throw new IchorError('invalid-input', `${wanted} is the name of several containers on ${node}`, {
      hint: `Specify one of them: ${[found, ...others].map(({ id }) => id).join(', ')}.`,
    });

  return { id: found.id, namespace: 'k8s.io' };
}

function matchesContainer({ id, name, pod }: ContainerInfo, wanted: string): boolean {
  return (
    name === wanted || pod === wanted || pod.endsWith(`/${wanted}`) || id === wanted || id.startsWith(`${wanted}:`)
  );
}
