/**
 * Verifies that a rotated secret is rejected, by sending each server the same request with the old and the new credential. A rejection counts
 * only if the new credential works both before and after it.
 */
import { sign } from 'node:crypto';
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import type { KubernetesCredentials } from '../../kubernetes/port.ts';
import { tokenClaimsOf } from '../../observe/machine-config/token-issuer.ts';
import { issueKubernetesClientCertificate, issueTalosClientCertificate } from '../../pki/issue.ts';
import { tokenSigningOf } from '../../pki/key-types.ts';
import { readPrivateKey } from '../../pki/keys.ts';
import type { PemPair } from '../../pki/pem.ts';
import { decodePair, decodePem } from '../../secrets/bundle.ts';
import { controlPlanes } from '../../spec/model.ts';
import { isTalosError } from '../../talos-api/errors.ts';
import { TALOS_API_PORT, TRUSTD_PORT } from '../../talos-api/port.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { machineStatusKind } from '../../talos-api/resources/machine-status.ts';
import type { SecretChange, SecretName, SecretValue } from '../../talos/secrets-bundle.ts';
import { renderedConfig } from '../core/step/change-node.ts';
import { rotationOf, type Rotation } from '../core/step/rotation-tools.ts';
import type { StepContext } from '../core/step/step-context.ts';

export type Trial =
  | { readonly kind: 'refused' }
  | { readonly kind: 'accepted' }
  /** No answer, or one that says nothing about the credential. */
  | { readonly kind: 'unknown'; readonly why: string };

type SecretProbe = (host: string, secret: SecretValue, context: StepContext, change: SecretChange) => Promise<Trial>;

export interface Trials {
  readonly isOfWorkers?: true;
  /** The test may fail even in a healthy cluster, because of a firewall or custom token audiences. */
  readonly mayBeImpossible?: true;
  readonly run: SecretProbe;
}

/** From Talos 1.14 on, etcd serves HTTP on a port of its own. */
const ETCD_HTTP_PORTS = [2383, 2379];

/** How to test each kind of secret. The cluster secret has no test: it encrypts data between nodes, and no server takes it as a credential. */
export const TRIALS: Readonly<Partial<Record<SecretName, Trials>>> = {
  'talos-ca': { isOfWorkers: true, run: tryTalos },
  'trustd-token': { mayBeImpossible: true, run: tryTrustd },
  'kubernetes-ca': {
    run: async (host, secret, context) => tryApi(host, context, await issueClientCredentials(secret, context, 'admin')),
  },
  'aggregator-ca': {
    mayBeImpossible: true,
    run: async (host, secret, context) =>
      tryApi(host, context, {
        ...(await issueClientCredentials(secret, context, 'front-proxy-client')),
        headers: { 'x-remote-user': 'ichor' },
      }),
  },
  'bootstrap-token': { run: (host, { key }, context) => tryApi(host, context, bearer(key)) },
  'service-account-key': {
    mayBeImpossible: true,
    run: async (host, secret, context) => tryApi(host, context, bearer(await serviceAccountToken(secret, context))),
  },
  'etcd-ca': { mayBeImpossible: true, run: tryEtcd },
};

function toPemPair({ crt = '', key }: SecretValue): PemPair {
  return decodePair({ crt, key });
}

/** Options for a short-lived credential, backdated to tolerate a few minutes of clock skew. */
function shortLivedOptions({ now, random }: Rotation) {
  return { now: new Date(now().getTime() - 600_000), random, ttlMs: 24 * 3_600_000 };
}

/** Trusts only the new CA, which also proves that the new CA signed the node's certificate. */
async function tryTalos(
  host: string,
  secret: SecretValue,
  context: StepContext,
  { next }: SecretChange,
): Promise<Trial> {
  const rotation = rotationOf(context);
  const { crt, key } = await issueTalosClientCertificate(toPemPair(secret), {
    ...shortLivedOptions(rotation),
    roles: ['os:reader'],
  });
  const credentials = { caPem: toPemPair(next).crt, certPem: crt, keyPem: key };
  using session = rotation.talos.secure({ node: host, host, port: TALOS_API_PORT }, credentials);

  try {
    await readOne(session, machineStatusKind, undefined, { signal: context.signal, timeoutMs: 10_000 });
    return { kind: 'accepted' };
  } catch (reason) {
    context.signal.throwIfAborted();
    // In TLS 1.3 the refusal follows the handshake, and a client may see only the closed connection.
    const isRefused = isTalosError(reason, 'wrong-ca', 'certificate-required', 'certificate-refused', 'unreachable');
    return isRefused ? { kind: 'refused' } : { kind: 'unknown', why: messageOf(reason) };
  }
}

async function tryTrustd(host: string, { key }: SecretValue, context: StepContext): Promise<Trial> {
  const { talos, talosCredentials } = rotationOf(context);
  using session = talos.trustd({ node: host, host, port: TRUSTD_PORT }, talosCredentials);

  try {
    return { kind: (await session.acceptsToken(key, { signal: context.signal })) ? 'accepted' : 'refused' };
  } catch (reason) {
    context.signal.throwIfAborted();
    return { kind: 'unknown', why: messageOf(reason) };
  }
}

type Client = Omit<KubernetesCredentials, 'caPem'>;

async function issueClientCredentials(secret: SecretValue, context: StepContext, commonName: string): Promise<Client> {
  const { crt, key } = await issueKubernetesClientCertificate(toPemPair(secret), {
    ...shortLivedOptions(rotationOf(context)),
    commonName,
  });
  return { certPem: crt, keyPem: key };
}

function bearer(token: string): Client {
  return { certPem: '', keyPem: '', headers: { authorization: `Bearer ${token}` } };
}

/** Tests a credential by listing the API groups, which every authenticated user may do. */
async function tryApi(host: string, context: StepContext, client: Client): Promise<Trial> {
  const { kubernetes, caPem } = rotationOf(context);
  using session = kubernetes.connect({ host, port: KUBERNETES_API_PORT }, { caPem, ...client });
  const isRefusal = (reason: unknown): boolean => reason instanceof IchorError && reason.code === 'permission-denied';
  return await classifyResponse(session.objects.apiVersions({ signal: context.signal }), isRefusal);
}

/** Tests a credential against etcd. etcd rejects it with a TLS alert, which a client may see as a closed connection. */
async function tryEtcd(
  host: string,
  secret: SecretValue,
  context: StepContext,
  { next }: SecretChange,
): Promise<Trial> {
  const credentials = { caPem: toPemPair(next).crt, ...(await issueClientCredentials(secret, context, 'ichor')) };
  const isRefusal = (reason: unknown): boolean => /alert|ECONNRESET|EPIPE|socket hang up/.test(messageOf(reason));
  let trial: Trial = { kind: 'unknown', why: '' };

  for (const port of ETCD_HTTP_PORTS) {
    using session = rotationOf(context).kubernetes.connect({ host, port }, credentials);
    trial = await classifyResponse(session.ready({ signal: context.signal }), isRefusal);
    if (trial.kind !== 'unknown') break;
  }

  return trial;
}

async function classifyResponse(call: Promise<unknown>, isRefusal: (reason: unknown) => boolean): Promise<Trial> {
  try {
    await call;
    return { kind: 'accepted' };
  } catch (reason) {
    return isRefusal(reason) ? { kind: 'refused' } : { kind: 'unknown', why: messageOf(reason) };
  }
}

/** A token of the ServiceAccount `default/default`, which has no rights, as the API server would issue it. */
async function serviceAccountToken({ key }: SecretValue, context: StepContext): Promise<string> {
  const place = { apiVersion: 'v1', plural: 'serviceaccounts', namespace: 'default', name: 'default' };
  const account = await context.kubernetes?.()?.objects.get(place, { signal: context.signal });
  const signer = readPrivateKey(decodePem(key));
  const [plane] = controlPlanes(context.cluster);
  const since = Math.floor(shortLivedOptions(rotationOf(context)).now.getTime() / 1_000);
  const claims = {
    ...tokenClaimsOf(renderedConfig(context, plane?.name ?? '').config),
    sub: 'system:serviceaccount:default:default',
    iat: since,
    nbf: since,
    exp: since + 1_200,
    'kubernetes.io': { namespace: 'default', serviceaccount: { name: 'default', uid: account?.metadata.uid } },
  };
  const { alg, digest } = tokenSigningOf(signer);
  const head = { alg, typ: 'JWT' };
  const signed = [head, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');

  return `${signed}.${sign(digest, Buffer.from(signed), { key: signer, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}
