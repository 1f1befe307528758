/** Runs the config server beside the boot server, and points armed nodes to it. */
import { IchorError } from '../../base/errors.ts';
import type { BootDirectory } from '../../netboot/boot/directory.ts';
import { configArguments } from '../../netboot/http/kernel-arguments.ts';
import type { DeliveryStates } from '../../netboot/http/delivery-state.ts';
import type { ConfigServer } from '../../netboot/http/config-server.ts';
import type { ConfigServerEvent } from '../../netboot/http/event.ts';
import type { Cluster } from '../../spec/model.ts';
import { wallClock, sleep } from '../../base/system.ts';
import { startConfigServer } from './config-server.ts';
import type { ClusterSource, ServerHost } from './host.ts';

export interface BootConfigs {
  readonly server: ConfigServer;
  /** Kernel arguments that point to the config server. Empty if the node is installed or not armed; an unarmed node waits in maintenance mode. */
  argumentsFor(node: string): readonly string[];
  /** The arming and delivery status restored from the previous server's journal. */
  readonly deliveries: DeliveryStates;
  close(): void;
}

export interface BootConfigsRequest {
  readonly source: ClusterSource;
  readonly cluster: Cluster;
  readonly address: string;
  readonly port: number;
  emit(event: ConfigServerEvent): void;
}

export async function startBootConfigs(host: ServerHost, request: BootConfigsRequest): Promise<BootConfigs> {
  const { source, cluster, address, emit } = request;
  const clock = wallClock;
  const running = await startConfigServer(host, {
    source,
    cluster,
    clock,
    listen: { host: address, port: request.port },
    hosts: [address],
    isInsecure: false,
    tracksInstalls: true,
    emit,
  });
  const { server, port, authority, deliveries } = running;
  void refreshPeriodically(server, host.signal);
  const leading = configArguments(`https://${address}:${port}`, authority);

  return {
    server,
    argumentsFor: (node) => (server.isArmed(node) ? leading : []),
    deliveries,
    close: running.close,
  };
}

/** Refreshes periodically, because the boot server needs the arming status before a machine requests its config. */
async function refreshPeriodically(server: ConfigServer, signal: AbortSignal): Promise<void> {
  const clock = wallClock;
  while (!signal.aborted) {
    await sleep(clock, REFRESH_MS, signal).catch(() => undefined);
    await server.refresh();
  }
}

const REFRESH_MS = 5_000;

/** Throws if an armed Secure Boot node's signed image lacks the config URL. Secure Boot accepts no external kernel arguments. */
export function requireConfigUrlInSignedImage(
  directory: BootDirectory,
  armed: readonly string[],
  { address, port }: Pick<BootConfigsRequest, 'address' | 'port'>,
): void {
  const url = `https://${address}:${port}`;
  const withoutConfigUrl = directory.nodes.find(
    ({ name, target: { image } }) =>
      armed.includes(name) && image.files.kind === 'uki' && !image.args.includes(`talos.config=${url}/config`),
  );
  if (withoutConfigUrl === undefined) return;

  throw new IchorError(
    'invalid-input',
    `${withoutConfigUrl.name} boots with Secure Boot, but its signed image lacks the config URL ${url}`,
    {
      hint: `Copy the arguments that \`ichor serve config --listen ${address}:${port}\` prints into the node's \`image.kernelArgs\`. Or omit the node from --arm: it then waits in maintenance mode, and \`ichor apply\` sends its config.`,
    },
  );
}
