/**
 * The in-process transport calls the simulated machines' Talos and Kubernetes APIs without sockets, and works with any simulation clock.
 * Connection failures, such as no listener or a wrong certificate, produce the same errors as Node.js sockets.
 */
import { createHash } from 'node:crypto';
import type { Transport } from '@connectrpc/connect';
import { verifyClientCertificate, type Caller } from '../api/caller.ts';
import { CertificateCache } from '../api/certificate-book.ts';
import { ResourceStores, StreamCount, type ServedNode } from '../api/call.ts';
import { talosRoutes } from '../api/routes.ts';
import { trustdRoutes } from '../api/trustd.ts';
import { answerWithFaults } from './kubernetes-faults.ts';
import type { RunningView } from '../machine/resources/resource.ts';
import { seededHex } from '../seeded.ts';
import type { Simulation } from '../simulation.ts';
import { loopbackIsInCertificate } from '../versions.ts';
import { createDirectTransport } from './direct-transport.ts';
import { TRUSTD_PORT } from '../machine/follow-secrets.ts';
import { apiServerAt, isOpenAt, machineAt, runsTrustd, TALOS_PORT } from './reach.ts';
import { apiTrustOf } from '../machine/follow-secrets.ts';

export type InProcessCaller =
  | { readonly kind: 'maintenance' }
  | { readonly kind: 'certificate'; readonly caPem: string; readonly certPem: string; readonly keyPem: string };

export interface KubernetesRequest {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly method?: string;
  readonly body?: string;
  readonly contentType?: string;
  readonly credentials: {
    readonly caPem: string;
    readonly certPem: string;
    readonly keyPem: string;
    readonly headers?: Readonly<Record<string, string>>;
  };
}

export interface InProcessNetwork {
  /**
   * A transport to the Talos API at this address, or the error that connecting would give. An error with `sparesOpen` does not affect open
   * connections.
   */
  connect(host: string, port: number, caller: InProcessCaller): Transport | Error;
  /** A stand-in for the base64 SHA-256 of the server's public key, since no real key exists in process. */
  fingerprint(host: string, port: number): string | undefined;
  /** Sends a Kubernetes request. Never settles if the server is silent. */
  send(
    request: KubernetesRequest,
  ): Promise<{ readonly status: number; readonly body: string; readonly retryAfterMs?: number }>;
  /** Another name for `send`. */
  readonly get: InProcessNetwork['send'];
}

const sharedCertificates = new CertificateCache();

export function createInProcessNetwork(simulation: Simulation): InProcessNetwork {
  const stores = new ResourceStores();
  const streams = new StreamCount();
  const certificateCache = sharedCertificates;
  const transports = new Map<string, Transport>();
  const fingerprints = new Map<string, string>();
  const transportFor = (machine: string, caller: Caller): Transport => {
    const key = `${machine} ${caller.kind === 'anonymous' ? '' : caller.roles.join()}`;
    const found = transports.get(key);
    if (found !== undefined) return found;

    const served: ServedNode = { simulation, machine, stores, streams, peer: { caller, break: () => undefined } };
    const made = createDirectTransport(talosRoutes(served));
    transports.set(key, made);
    return made;
  };

  return withGetAlias({
    connect(host, port, caller) {
      if (port === TRUSTD_PORT) return connectTrustd({ simulation, certificateCache, host }, caller);

      const view = port === TALOS_PORT ? machineAt(simulation, host) : undefined;
      if (view === undefined) return networkError('EHOSTUNREACH', `connect EHOSTUNREACH ${host}:${port}`);

      // A silent machine accepts the connection but never finishes the handshake, so every call hangs until the caller aborts.
      if (view.machine.isSilent) return transportFor(view.name, { kind: 'anonymous' });

      const handshakeResult =
        connectionError(view, host, port) ?? verifyHandshake({ simulation, certificateCache, view, host }, caller);
      return handshakeResult instanceof Error ? handshakeResult : transportFor(view.name, handshakeResult);
    },
    fingerprint(host, port) {
      const view = port === TALOS_PORT ? machineAt(simulation, host) : undefined;
      if (view === undefined) return undefined;

      // Cached, since the fingerprint is checked before every call.
      const key = `${view.name}/${view.run.bootId}/${view.run.api.kind}`;
      const known = fingerprints.get(key);
      if (known !== undefined) return known;

      const made = createHash('sha256')
        .update(seededHex(simulation.world().seed, key, 32))
        .digest('base64');
      fingerprints.set(key, made);

      return made;
    },
    send: (request) => send(simulation, certificateCache, request),
  });
}

async function send(
  simulation: Simulation,
  certificateCache: CertificateCache,
  { host, port, path, credentials, method = 'GET', body, contentType }: KubernetesRequest,
): ReturnType<InProcessNetwork['send']> {
  if (ETCD_PORTS.includes(port)) return probeEtcd(machineAt(simulation, host), port, credentials, certificateCache);

  const view = apiServerAt(simulation, host, port);
  if (view === undefined) {
    const isThere = machineAt(simulation, host) !== undefined;
    throw isThere
      ? networkError('ECONNREFUSED', `connect ECONNREFUSED ${host}:${port}`)
      : networkError('EHOSTUNREACH', `connect EHOSTUNREACH ${host}:${port}`);
  }

  if (view.machine.isSilent) return new Promise(() => undefined);

  const { ca, acceptedCas = [] } = view.run.following['kube-apiserver']?.secrets ?? {};
  if (ca === undefined || !certificateCache.bundleContains(credentials.caPem, ca.crt))
    throw networkError('UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'unable to verify the first certificate');

  const isKnown =
    credentials.certPem !== '' && acceptedCas.some((one) => certificateCache.isIssuedBy(credentials.certPem, one));
  const reply = await answerWithFaults(simulation, view.name, {
    method,
    path,
    headers: credentials.headers,
    shownCertificate: credentials.certPem,
    clientCertificate: isKnown ? credentials.certPem : undefined,
    body,
    contentType,
  });

  // A real API server sends 504 only after a minute, and no client here waits that long.
  return reply.status === 504 ? new Promise(() => undefined) : reply;
}

const ETCD_PORTS = [2_379, 2_383];

/** Simulates only the handshake and `/readyz` on etcd's client port. Since Talos 1.14, port 2379 speaks only gRPC. */
function probeEtcd(
  view: RunningView | undefined,
  port: number,
  { caPem, certPem }: KubernetesRequest['credentials'],
  certificateCache: CertificateCache,
) {
  const ca = view?.run.etcd === 'running' ? view.run.etcdCa : undefined;
  const hasHttpPort = (view?.run.version.minor ?? 0) >= 14;
  if (ca === undefined || (port === 2_383 && !hasHttpPort)) throw networkError('ECONNREFUSED', 'connect ECONNREFUSED');
  if (port === 2_379 && hasHttpPort) throw networkError('ECONNRESET', 'socket hang up');
  if (!certificateCache.bundleContains(caPem, ca))
    throw networkError('UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'unable to verify the first certificate');
  if (!certificateCache.isIssuedBy(certPem, ca))
    throw networkError('ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'tlsv1 alert unknown ca');

  return { status: 200, body: 'ok\n' };
}

function withGetAlias(network: Omit<InProcessNetwork, 'get'>): InProcessNetwork {
  return { ...network, get: network.send };
}

function connectionError(view: RunningView, host: string, port: number): Error | undefined {
  if (view.run.api.kind === 'down') return networkError('ECONNREFUSED', `connect ECONNREFUSED ${host}:${port}`);
  if (isOpenAt(view, host, port)) return undefined;
  return Object.assign(networkError('ETIMEDOUT', `connect ETIMEDOUT ${host}:${port}`), { sparesOpen: true });
}

interface Handshake {
  readonly simulation: Simulation;
  readonly certificateCache: CertificateCache;
  readonly view: RunningView;
  readonly host: string;
}

/** Connects to a control plane's trustd, which requires no client certificate. */
function connectTrustd(
  { simulation, certificateCache, host }: Omit<Handshake, 'view'>,
  caller: InProcessCaller,
): Transport | Error {
  const view = machineAt(simulation, host);
  if (view === undefined || !runsTrustd(view))
    return networkError('ECONNREFUSED', `connect ECONNREFUSED ${host}:${TRUSTD_PORT}`);
  if (
    caller.kind === 'maintenance' ||
    !certificateCache.bundleContains(caller.caPem, apiTrustOf(view.run).issuer ?? '')
  )
    return networkError('UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'unable to verify the first certificate');

  return connectionError(view, host, TRUSTD_PORT) ?? createDirectTransport(trustdRoutes(simulation, view.name));
}

/** Checks that the client and the machine trust each other's certificates. */
function verifyHandshake(
  { simulation, certificateCache, view, host }: Handshake,
  caller: InProcessCaller,
): Caller | Error {
  if (caller.kind === 'maintenance') {
    if (view.run.api.kind === 'maintenance') return { kind: 'anonymous' };
    return networkError('ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', 'tlsv13 alert certificate required');
  }

  const { issuer: authority, clientCas } = apiTrustOf(view.run);
  if (
    view.run.api.kind === 'maintenance' ||
    authority === undefined ||
    view.machine.hasWrongCertificate ||
    !certificateCache.bundleContains(caller.caPem, authority)
  ) {
    return networkError('UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'unable to verify the first certificate');
  }

  if (!certificateNames(view).includes(host))
    return networkError(
      'ERR_TLS_CERT_ALTNAME_INVALID',
      `Hostname/IP does not match certificate's altnames: ${host} is not in the cert's list`,
    );

  const skew = view.machine.clockSkewMs;
  if (skew > 0) return networkError('CERT_NOT_YET_VALID', 'certificate is not yet valid');
  if (skew < -DAY_MS) return networkError('CERT_HAS_EXPIRED', 'certificate has expired');

  const verdict = verifyClientCertificate(caller.certPem, {
    authorities: clientCas,
    nowMs: simulation.clock.now() + skew,
    certificateCache,
  });
  if (verdict.kind === 'accepted') return { kind: 'certificate', roles: verdict.roles };

  return networkError(ALERTS[verdict.alert], `tls alert: ${verdict.alert}`);
}

const DAY_MS = 86_400_000;

const ALERTS = {
  'certificate required': 'ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED',
  'unknown certificate authority': 'ERR_SSL_TLSV1_ALERT_UNKNOWN_CA',
  'expired certificate': 'ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED',
  'bad certificate': 'ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE',
} as const;

function certificateNames(view: RunningView): readonly string[] {
  const facts = view.run.config?.facts;
  const vip = view.run.hadVip ? [facts?.network.vip?.ip ?? ''] : [];
  const own = view.network.addresses.filter((address) => address.source !== 'vip').map((address) => address.ip);

  return [
    ...own,
    ...vip,
    ...(loopbackIsInCertificate(view.run.version) ? ['127.0.0.1'] : []),
    ...(facts?.certSans ?? []),
    view.network.hostname,
  ];
}

function networkError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
