/** Reads the identity from a Kubernetes client certificate. */
import { X509Certificate } from 'node:crypto';

/** Caches the last result, because a caller sends thousands of requests with the same certificate. */
let last: { readonly pem: string; readonly groups: readonly string[] } | undefined;

/** Returns the organizations of a client certificate, which Kubernetes treats as the user's groups. */
export function certificateOrganizations(pem: string): readonly string[] {
  if (last?.pem !== pem) last = { pem, groups: readGroups(pem) };
  return last.groups;
}

function readGroups(pem: string): readonly string[] {
  const subject: string | undefined = new X509Certificate(pem).subject;
  return (subject ?? '')
    .split('\n')
    .flatMap((line) => line.split(' + '))
    .map((attribute) => attribute.trim())
    .filter((attribute) => attribute.startsWith('O='))
    .map((attribute) => attribute.slice(2));
}
