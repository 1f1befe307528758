/** Starts the config server with its config source, TLS certificate and journal. */
import type { Duplex } from 'node:stream';
import { messageOf } from '../../base/errors.ts';
import { createConfigServer, type ConfigServer } from '../../netboot/http/config-server.ts';
import type { ConfigServerEvent } from '../../netboot/http/event.ts';
import { openServerJournal } from '../../netboot/http/journal.ts';
import { trustedRoot } from '../../netboot/http/kernel-arguments.ts';
import { createConfigListener } from '../../netboot/http/listener.ts';
import { readNeighbour } from '../../netboot/http/neighbours.ts';
import type { DeliveryStates } from '../../netboot/http/delivery-state.ts';
import { decodePair } from '../../secrets/bundle.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Clock } from '../../base/system.ts';
import { startListening, type ListenAddress } from '../../base/listen.ts';
import { createConfigSource } from './config-source.ts';
import { issueOwnCertificate } from './server-certificate.ts';
import type { ClusterSource, ServerHost } from './host.ts';

export interface ConfigServerRequest {
  readonly source: ClusterSource;
  readonly cluster: Cluster;
  readonly clock: Clock;
  readonly listen: ListenAddress;
  /** The names and addresses that machines use to reach the server. */
  readonly hosts: readonly string[];
  /** If true, the server uses plain HTTP instead of HTTPS. */
  readonly isInsecure: boolean;
  /** True if the caller detects installed machines and notifies the server. */
  readonly tracksInstalls?: boolean;
  emit(event: ConfigServerEvent): void;
}

export interface RunningConfigServer extends Disposable {
  readonly server: ConfigServer;
  readonly port: number;
  /** The arming and delivery status restored from the previous server's journal. */
  readonly deliveries: DeliveryStates;
  /** PEM of the CA that signed the server's certificate. */
  readonly authority: string;
  close(): void;
}

export async function startConfigServer(host: ServerHost, request: ConfigServerRequest): Promise<RunningConfigServer> {
  const { source, cluster, clock, listen, hosts, isInsecure, tracksInstalls = false, emit } = request;
  const bundle = await source.openBundle(cluster);
  const authority = decodePair(bundle.certs.os);
  const journal = await openServerJournal(host.environment.store.journal, {
    name: cluster.name,
    id: bundle.cluster.id,
  });
  const server = createConfigServer({
    source: createConfigSource(host, source, bundle),
    clock,
    random: host.random,
    maintenance: trustedRoot(authority.crt),
    deliveries: journal.deliveries,
    latest: journal.latest,
    isShared: host.environment.store.isShared,
    tracksInstalls,
    emit: async (event) => {
      emit(event);
      await journal.keep(event).catch((reason: unknown) => {
        host.warn(
          `the journal could not be written (${messageOf(reason)}); this change will be lost if the server restarts`,
        );
      });
    },
  });
  const tls = await issueOwnCertificate({
    authority,
    hosts: [...new Set(hosts)],
    now: clock.now(),
    random: host.random,
  });
  const listener = createConfigListener({
    server,
    tls: !isInsecure ? tls : undefined,
    neighbourOf: readNeighbour,
    onProblem: (reason) => host.warn(`a request failed: ${messageOf(reason)}`),
  });

  // Track sockets here: `closeAllConnections` misses those in a TLS handshake, so a dead machine would delay exit by two minutes.
  const sockets = new Set<Duplex>();
  listener.on('connection', (socket) => sockets.add(socket.once('close', () => sockets.delete(socket))));
  const port = await startListening(listener, listen);

  const close = (): void => {
    for (const socket of sockets) socket.destroy();
    listener.close();
  };

  return { server, port, deliveries: journal.deliveries, authority: authority.crt, close, [Symbol.dispose]: close };
}
