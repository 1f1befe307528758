/** The ConfigMaps in which Kubernetes tells pods and extension API servers which CAs to trust. */
import { splitCertificates } from '../pki/inspect.ts';
import { catchCodes } from './errors.ts';
import { CONFIG_MAPS } from './kinds/config.ts';
import { listKind } from './kinds/kind.ts';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';

type IsOld = (pem: string) => boolean;

/** Returns a wait reason while a namespace still publishes an old CA. A pod that starts there would keep it. */
export async function pendingRootCa(
  objects: ObjectServer,
  isOld: IsOld,
  options: KubernetesCallOptions,
): Promise<string | undefined> {
  const published = await listKind(objects, CONFIG_MAPS, options, { fieldSelector: 'metadata.name=kube-root-ca.crt' });
  const stale = published.find(({ data }) => isOld(data['ca.crt'] ?? ''));

  return stale && `the new CA in the ConfigMap ${stale.metadata.namespace}/kube-root-ca.crt`;
}

const EXTENSION_TRUST = {
  apiVersion: 'v1',
  plural: 'configmaps',
  namespace: 'kube-system',
  name: 'extension-apiserver-authentication',
};

/**
 * Removes old CAs from the extension API servers' ConfigMap, and returns a wait reason until a read shows none. API servers only append to it,
 * so metrics-server and others would trust an old CA until it expires.
 */
export async function dropExtensionCas(
  objects: ObjectServer,
  isOld: IsOld,
  options: KubernetesCallOptions,
): Promise<string | undefined> {
  const found = await objects.get(EXTENSION_TRUST, options);
  if (found === undefined) return undefined;

  const changed = Object.entries(CONFIG_MAPS.parse(found).data).flatMap(([key, text]) => {
    const all = key.endsWith('ca-file') ? splitCertificates(text) : [];
    const kept = all.filter((one) => !isOld(one));
    return kept.length === all.length ? [] : [[key, kept.join('')] as const];
  });
  if (changed.length === 0) return undefined;

  const part = { metadata: { resourceVersion: found.metadata.resourceVersion }, data: Object.fromEntries(changed) };
  await catchCodes(['world-moved'], objects.merge(EXTENSION_TRUST, part, options), undefined);
  return 'the ConfigMap extension-apiserver-authentication to lose the old CA';
}
