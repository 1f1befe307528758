/** Sets up power control: real devices with the file's secrets, or simulated devices with sample secrets. */
import { dirname, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { describeFileError } from '../../base/file-trouble.ts';
import { fieldsOf } from '../../base/record.ts';
import { wallClock } from '../../base/system.ts';
import { readTextFile } from '../../base/text-file.ts';
import { SIMULATED_LOGIN, SIMULATED_POWER, socketKey, type Dialer } from '../../base/world.ts';
import { createBootOrderer } from '../../netboot/boot/orderer.ts';
import { createPowerLookup, type PowerLookup } from '../../providers/power/machines.ts';
import { createRelayedTransport, type PowerTransportCall } from '../../providers/power/relayed-transport.ts';
import { createSystemTransport } from '../../providers/power/system-transport.ts';
import type { NodeMachines } from '../../providers/proxmox/machines.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';
import type { Environment } from '../environment/environment.ts';
import { resolverOf } from '../credentials/references.ts';

export interface PowerOptions {
  readonly cluster: Cluster;
  /** The cluster id from the bundle. The boot server keys its orders by this id. */
  readonly clusterId: string;
  readonly environment: Environment;
  readonly machines: NodeMachines | undefined;
}

/** Secrets and connections are opened lazily, when a node is first used. */
export function openPower(host: Host, { cluster, clusterId, environment, machines }: PowerOptions): PowerLookup {
  const { clock, dialer, simulated, store, ports } = environment;
  const diskStateOptions = {
    journal: store.journal,
    cluster: { name: cluster.name, id: clusterId },
    sharedNow: wallClock.now,
  };
  const common = {
    cluster,
    clock,
    machines,
    bootServer: (node: string) => createBootOrderer(diskStateOptions, clock, node),
  };
  if (simulated !== undefined) {
    const wire = createRelayedTransport(ports?.power ?? ((call, signal) => askSimulator(dialer, call, signal)));
    return createPowerLookup({
      ...common,
      wire,
      sampleLogin: SIMULATED_LOGIN,
      secret: async () => 'sample',
      authority: async () => '',
    });
  }

  const resolver = resolverOf(host, cluster);
  return createPowerLookup({
    ...common,
    wire: createSystemTransport({ cwd: dirname(resolve(host.cwd, cluster.file)), env: host.env }),
    secret: (reference) => resolver.resolve(reference),
    authority: async (path) => readAuthority(host, path),
  });
}

function readAuthority({ cwd }: Host, path: string): string {
  try {
    return readTextFile(resolve(cwd, path), path);
  } catch (cause) {
    const hint = 'The path is relative to the cluster file.';
    throw new IchorError('not-found', `the CA file ${path} cannot be read: ${describeFileError(cause)}`, {
      hint,
      cause,
    });
  }
}

async function askSimulator(
  dialer: Dialer,
  call: PowerTransportCall,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  const socket = dialer.dial(SIMULATED_POWER.host, SIMULATED_POWER.port);
  if (socket === undefined) return undefined;
  const request = { method: 'POST', body: JSON.stringify(call), signal: signal ?? null };
  return fieldsOf(await (await fetch(`http://${socketKey(socket.host, socket.port)}/`, request)).json())['answer'];
}
