/** Reads the identity from a Kubernetes client certificate. */
import { X509Certificate } from 'node:crypto';
import type { ApiUser } from './rbac.ts';

/** Caches the last result, because a caller sends thousands of requests with the same certificate. */
let last: { readonly pem: string; readonly user: ApiUser } | undefined;

/** Kubernetes takes the common name for the user's name, and the organizations for the groups. */
export function certificateUser(pem: string): ApiUser {
  if (last?.pem !== pem) last = { pem, user: { name: valuesOf(pem, 'CN')[0] ?? '', groups: valuesOf(pem, 'O') } };
  return last.user;
}

function valuesOf(pem: string, name: string): readonly string[] {
  const subject: string | undefined = new X509Certificate(pem).subject;
  return (subject ?? '')
    .split('\n')
    .flatMap((line) => line.split(' + '))
    .map((attribute) => attribute.trim())
    .filter((attribute) => attribute.startsWith(`${name}=`))
    .map((attribute) => attribute.slice(name.length + 1));
}
