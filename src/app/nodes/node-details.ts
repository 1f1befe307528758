/** Reads node details that an observation omits: hardware, disk usage and logs. */
import { messageOf } from '../../base/errors.ts';
import { NodeSessions } from '../../observe/discovery/node-sessions.ts';
import type { Mount, MemoryUsage, TalosVersion } from '../../talos-api/port-node.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import { processorModelKind, type ProcessorModel } from '../../talos-api/resources/hardware.ts';
import { readAll, readOne } from '../../talos-api/resources/kind.ts';
import { systemInformationKind, type SystemInformation } from '../../talos-api/resources/machine.ts';
import { discoveredVolumeKind, type DiscoveredVolume } from '../../talos-api/resources/volumes.ts';
import { findLog, listLogs, type NodeLogs } from './find-log.ts';
import type { Host } from '../environment/host.ts';
import { openNode } from './open-node.ts';
import { openAccess, type AccessRequest } from './access.ts';
import { readLoad, type NodeLoad } from './node-usage.ts';

/** A field is undefined if the node did not report it. */
export interface MachineDetails {
  readonly version?: TalosVersion;
  readonly system?: SystemInformation;
  readonly processors?: readonly ProcessorModel[];
  readonly memory?: MemoryUsage;
  readonly load?: NodeLoad;
  readonly partitions?: readonly DiscoveredVolume[];
  readonly mounts?: readonly Mount[];
  /** One message for each field that could not be read. */
  readonly unread: readonly string[];
}

export function readMachineDetails(host: Host, way: AccessRequest, node: string): Promise<MachineDetails> {
  const options = { signal: host.signal };
  return withNode(host, way, node, async (session) => {
    const unread: string[] = [];
    const readOptional = <T>(what: string, reading: Promise<T>): Promise<T | undefined> =>
      reading.catch((reason: unknown) => void unread.push(`${node} did not report its ${what}: ${messageOf(reason)}.`));

    // A node in maintenance refuses these calls.
    const isSecure = session.mode() !== 'maintenance';
    const [version, system, processors, partitions, memory, mounts, load] = await Promise.all([
      readOptional('platform', session.version(options)),
      readOptional('model', readOne(session, systemInformationKind, undefined, options)),
      readOptional('processors', readAll(session, processorModelKind, options)),
      readOptional('partitions', readAll(session, discoveredVolumeKind, options)),
      isSecure ? readOptional('memory', session.memory(options)) : undefined,
      isSecure ? readOptional('mounts', session.mounts(options)) : undefined,
      isSecure ? readOptional('load', readLoad(session, options)) : undefined,
    ]);

    return { version, system, processors, partitions, memory, mounts, load, unread: unread.toSorted() };
  });
}

export interface LogTail {
  readonly logs: NodeLogs;
  readonly id: string;
  /** Unredacted log lines, which may contain secrets. */
  readonly lines: readonly string[];
}

const TAIL = 500;

/** Reads the last lines of a log. `name` is matched as in `ichor logs`. */
export function readLogTail(host: Host, way: AccessRequest, node: string, name = 'machined'): Promise<LogTail> {
  const { signal } = host;
  return withNode(host, way, node, async (session) => {
    const logs = await listLogs(session, node, signal);
    const found = findLog(logs, name);
    const lines: string[] = [];
    for await (const line of session.logs({ ...found, tailLines: TAIL }, { signal }))
      if (lines.push(line) >= TAIL) break;
    return { logs, id: found.id, lines };
  });
}

async function withNode<T>(
  host: Host,
  request: AccessRequest,
  node: string,
  task: (session: TalosNodeSession) => Promise<T>,
): Promise<T> {
  using reach = new NodeSessions((await openAccess(host, request)).way);
  return await task((await openNode(reach, request.cluster, node, host.signal)).session);
}
