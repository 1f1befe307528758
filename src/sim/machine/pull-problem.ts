/** Simulates image pull failures. Each attempt rereads the config's mirrors (siderolabs/talos internal/pkg/containers/image/pull.go). */
import { at, flagAt, listAt, textAt, textsAt, type Tree } from './tree.ts';

/** containerd's error text, or undefined if the pull works. `missing` holds image name prefixes and mirror endpoints. */
export function pullProblem(image: string, missing: readonly string[], documents: readonly Tree[]): string | undefined {
  const [registry = '', ...path] = image.replace(/:[^:/]*$/, '').split('/');
  const request = (server: string): string =>
    `failed to resolve reference "${image}": failed to do request: Head "${server}/v2/${path.join('/')}/manifests/${image.split(':').at(-1)}"`;
  if (missing.some((name) => image.startsWith(name)))
    return `${request(`https://${registry}`)}: dial tcp: lookup ${registry}: no such host`;

  const { endpoints = [], skipsFallback = false } = mirrorOf(documents, registry) ?? mirrorOf(documents, '*') ?? {};
  const [first] = endpoints;
  if (first === undefined || !skipsFallback || !endpoints.every((endpoint) => missing.includes(endpoint)))
    return undefined;

  return `${request(first)}: dial tcp ${first.replace(/^\w+:\/\//, '')}: connect: connection refused`;
}

interface Mirror {
  readonly endpoints: readonly string[];
  readonly skipsFallback: boolean;
}

function mirrorOf(documents: readonly Tree[], name: string): Mirror | undefined {
  const own = documents.find(
    (document) => at(document, 'kind') === 'RegistryMirrorConfig' && at(document, 'name') === name,
  );
  const mirror =
    own ?? documents.map((document) => at(document, 'machine', 'registries', 'mirrors', name)).find(Boolean);
  if (mirror === undefined) return undefined;

  const endpoints =
    own === undefined
      ? textsAt(mirror, 'endpoints')
      : listAt(own, 'endpoints').flatMap((entry) => textAt(entry, 'url') ?? []);

  return { endpoints, skipsFallback: flagAt(mirror, 'skipFallback') === true };
}
