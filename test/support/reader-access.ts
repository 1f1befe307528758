/** The read-only access that the access guide describes. */
import { sign } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import type { Manifest, ObjectServer } from '../../src/kubernetes/port.ts';
import { tokenSigningOf } from '../../src/pki/key-types.ts';
import { readPrivateKey } from '../../src/pki/keys.ts';

const RBAC = 'rbac.authorization.k8s.io';
const GUIDE = readFileSync(new URL('../../docs/guide/access.md', import.meta.url), 'utf8');

export const READER_ROLE_TEXT = /```yaml\n(apiVersion: rbac[^]*?)```/.exec(GUIDE)?.[1] ?? '';
export const READER_ROLE = parse(READER_ROLE_TEXT);
const READER_ACCOUNT = { kind: 'ServiceAccount', name: 'ichor-reader', namespace: 'kube-system' };
export const READER_GROUP = 'ichor-readers';

/** Binds the role to the guide's ServiceAccount, and to a group for client certificates. */
export async function grantReaderRole(server: ObjectServer, role: Manifest = READER_ROLE): Promise<void> {
  const { name } = role.metadata;
  const binding = {
    apiVersion: `${RBAC}/v1`,
    kind: 'ClusterRoleBinding',
    metadata: { name },
    roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name },
    subjects: [READER_ACCOUNT, { apiGroup: RBAC, kind: 'Group', name: READER_GROUP }],
  };

  for (const object of [role, binding]) {
    const place = { apiVersion: object.apiVersion, plural: `${object.kind.toLowerCase()}s`, name };
    await server.apply(place, object, { manager: 'test', force: true }, {});
  }
}

/** The token that an API server with this key and issuer would make for the guide's ServiceAccount. */
export function readerToken(keyPem: string, issuer: string): string {
  const key = readPrivateKey(keyPem);
  const { alg, digest } = tokenSigningOf(key);
  const claims = { iss: issuer, aud: [issuer], sub: 'system:serviceaccount:kube-system:ichor-reader' };
  const signed = [{ alg }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');

  return `${signed}.${sign(digest, Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}

export function kubeconfigText(cluster: object, user: object): string {
  return stringify({
    'current-context': 'reader',
    contexts: [{ name: 'reader', context: { cluster: 'own', user: 'reader' } }],
    clusters: [{ name: 'own', cluster }],
    users: [{ name: 'reader', user }],
  });
}
