/**
 * Issues client certificates from the bundle. During a CA rotation, nodes trust the old CA, the new CA or both. The new CA therefore issues
 * the certificate, and the chain includes the new CA cross-signed by the old one.
 */
import type { Random } from '../base/system.ts';
import {
  crossSign,
  issueKubernetesClientCertificate,
  issueTalosClientCertificate,
  type KubernetesClientOptions,
} from '../pki/issue.ts';
import type { PemPair } from '../pki/pem.ts';
import type { BundleCertificate, SecretsBundle, SecretValue } from '../talos/secrets-bundle.ts';
import { decodePair, decodePem } from './bundle.ts';

export interface ClientIdentity {
  /** The CAs that a server's certificate may come from. */
  readonly caPem: string;
  readonly certPem: string;
  readonly keyPem: string;
}

export interface IdentityOptions {
  readonly now: Date;
  readonly random: Random;
  /** The client certificate's lifetime. Defaults to one year. */
  readonly ttlMs?: number;
}

export function talosIdentity(
  bundle: SecretsBundle,
  options: IdentityOptions & { readonly roles: readonly string[] },
): Promise<ClientIdentity> {
  const next = bundle.ichor?.rotation?.next['talos-ca'];
  return identityOf(bundle.certs.os, next, options, (ca) => issueTalosClientCertificate(ca, options));
}

export function kubernetesIdentity(bundle: SecretsBundle, options: KubernetesClientOptions): Promise<ClientIdentity> {
  const next = bundle.ichor?.rotation?.next['kubernetes-ca'];
  return identityOf(bundle.certs.k8s, next, options, (ca) => issueKubernetesClientCertificate(ca, options));
}

async function identityOf(
  present: BundleCertificate,
  next: SecretValue | undefined,
  { random }: IdentityOptions,
  issue: (ca: PemPair) => Promise<PemPair>,
): Promise<ClientIdentity> {
  if (next?.crt === undefined) {
    const { crt, key } = await issue(decodePair(present));
    return { caPem: decodePem(present.crt), certPem: crt, keyPem: key };
  }

  const old = decodePair(present);
  const coming = decodePair({ crt: next.crt, key: next.key });
  const { crt, key } = await issue(coming);
  const link = await crossSign(old, coming.crt, random);

  return { caPem: `${old.crt.trimEnd()}\n${coming.crt}`, certPem: `${crt}${link}`, keyPem: key };
}
