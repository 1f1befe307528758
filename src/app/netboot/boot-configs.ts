/** Configs for nodes that boot from the network and were armed: the config server beside the boot server, and who is led to it. */
import { IchorError } from '../../base/errors.ts';
import type { BootDirectory } from '../../netboot/boot/directory.ts';
import { configArguments } from '../../netboot/http/kernel-arguments.ts';
import type { Standings } from '../../netboot/http/standing.ts';
import type { ConfigServer } from '../../netboot/http/config-server.ts';
import type { ConfigServerEvent } from '../../netboot/http/event.ts';
import type { Cluster } from '../../spec/model.ts';
import { wallClock, sleep } from '../../base/system.ts';
import { startConfigServer } from './config-server.ts';
import type { ClusterSource, ServerHost } from './host.ts';

export interface BootConfigs {
  readonly server: ConfigServer;
  /** Kernel arguments; empty for a node that is not armed, or installed: it waits in maintenance. */
  argumentsFor(node: string): readonly string[];
  /** Promised and given configs of the server before this one. */
  readonly standings: Standings;
  close(): void;
}

export interface BootConfigsRequest {
  readonly source: ClusterSource;
  readonly cluster: Cluster;
  readonly address: string;
  readonly port: number;
  tell(event: ConfigServerEvent): void;
}

export async function startBootConfigs(host: ServerHost, request: BootConfigsRequest): Promise<BootConfigs> {
  const { source, cluster, address, tell } = request;
  const clock = wallClock;
  const running = await startConfigServer(host, {
    source,
    cluster,
    clock,
    listen: { host: address, port: request.port },
    hosts: [address],
    isInsecure: false,
    hearsOfInstalls: true,
    tell,
  });
  const { server, port, authority, standings } = running;
  void refreshAgain(server, host.signal);
  const leading = configArguments(`https://${address}:${port}`, authority);
  return {
    server,
    argumentsFor: (node) => (server.isArmed(node) ? leading : []),
    standings,
    close: running.close,
  };
}

/** Which machines are led here is decided before any of them asks for its config. */
async function refreshAgain(server: ConfigServer, signal: AbortSignal): Promise<void> {
  const clock = wallClock;
  while (!signal.aborted) {
    await sleep(clock, REFRESH_MS, signal).catch(() => undefined);
    await server.refresh();
  }
}

const REFRESH_MS = 5_000;

/** Secure Boot takes no arguments from outside: those that lead to the config have to be in the signed image. */
export function refuseUntold(
  directory: BootDirectory,
  armed: readonly string[],
  { address, port }: Pick<BootConfigsRequest, 'address' | 'port'>,
): void {
  const url = `https://${address}:${port}`;
  const untold = directory.nodes.find(
    ({ name, target: { image } }) =>
      armed.includes(name) && image.files.kind === 'uki' && !image.args.includes(`talos.config=${url}/config`),
  );
  if (untold === undefined) return;
  throw new IchorError(
    'invalid-input',
    `${untold.name} boots with Secure Boot, and its signed image does not say that its config is at ${url}`,
    {
      hint: `Write the arguments that \`ichor serve config --listen ${address}:${port}\` prints into its \`image.kernelArgs\`. Or leave it out of --arm: it waits in maintenance, and \`ichor apply\` sends its config.`,
    },
  );
}
