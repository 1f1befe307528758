/** The ways to authenticate besides a client certificate: a bootstrap token, a service account token, and a front proxy. */
import { createPublicKey, verify, X509Certificate } from 'node:crypto';
import { textAt, textsAt } from '../machine/tree.ts';
import type { MachineView } from '../machine/view.ts';
import { isBootstrapToken } from './secret-objects.ts';
import { tokenSigningOf } from '../../pki/key-types.ts';
import type { ApiUser } from './rbac.ts';

interface PresentedCredentials {
  readonly shownCertificate?: string;
  readonly headers?: Readonly<Record<string, unknown>>;
}

/** Undefined if the credentials are not valid. Only a service account has a name here, so no role can be bound to the others. */
export function otherUserOf(view: MachineView, credentials: PresentedCredentials): ApiUser | undefined {
  if (!isAuthenticated(view, credentials)) return undefined;

  const [, claims, signature] = String(credentials.headers?.['authorization']).split('.');
  const payload: unknown = signature && JSON.parse(Buffer.from(claims ?? '', 'base64url').toString());

  return { name: textAt(payload, 'sub') ?? '', groups: [] };
}

/** Checks against the secrets that this API server started with. For a service account token, the signature, issuer and audience are checked. */
export function isAuthenticated(
  { run, cluster }: MachineView,
  { shownCertificate = '', headers = {} }: PresentedCredentials,
): boolean {
  const secrets = run?.following['kube-apiserver']?.secrets;
  if (secrets === undefined || cluster === undefined) return false;
  if (headers['x-remote-user'] !== undefined && shownCertificate !== '') {
    const proxy = new X509Certificate(shownCertificate);
    return (
      proxy.subject.includes('CN=front-proxy-client') &&
      secrets.aggregatorCas.some((ca) => proxy.verify(new X509Certificate(ca).publicKey))
    );
  }

  const { authorization } = headers;
  const token = typeof authorization === 'string' ? /^Bearer (.+)$/.exec(authorization)?.[1] : undefined;
  if (token === undefined) return false;

  const [head, claims, signature] = token.split('.');
  if (signature === undefined) return isBootstrapToken(cluster, token);

  const isSigned = secrets.serviceAccountKeys.some((pem) => {
    const key = createPublicKey(pem);

    return verify(
      tokenSigningOf(key).digest,
      Buffer.from(`${head}.${claims}`),
      { key, dsaEncoding: 'ieee-p1363' },
      Buffer.from(signature, 'base64url'),
    );
  });
  if (!isSigned || secrets.tokens === undefined) return false;

  const { issuers, audiences } = secrets.tokens;
  const payload: unknown = JSON.parse(Buffer.from(claims ?? '', 'base64url').toString());

  return (
    issuers.includes(textAt(payload, 'iss') ?? '') && textsAt(payload, 'aud').some((one) => audiences.includes(one))
  );
}
