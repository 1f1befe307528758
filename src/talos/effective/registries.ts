/** Mirrors, certificates and credentials of registries, each by the name under which Talos looks it up. */
import type { ConfigDocuments } from './documents.ts';
import { isRecord, listAt, mapAt, textAt, textsAt } from './accessors.ts';

export interface EffectiveRegistries {
  /** Mirrors, per registry in the image name. */
  readonly mirrors: readonly RegistryMirror[];
  /** The endpoint hosts that have TLS settings. */
  readonly tls: readonly string[];
  readonly auth: readonly string[];
}

export interface RegistryMirror {
  readonly registry: string;
  readonly endpoints: readonly string[];
}

export function effectiveRegistries({ legacy, all }: ConfigDocuments): EffectiveRegistries {
  const old = mapAt(legacy, 'machine', 'registries');
  const hosts = Object.entries(mapAt(old, 'config'));
  const namesOf = (kind: string): readonly string[] => all(kind).flatMap((document) => textAt(document, 'name') ?? []);
  const withKey = (key: string): readonly string[] =>
    hosts.filter(([, value]) => isRecord(value) && isRecord(value[key])).map(([host]) => host);
  return {
    mirrors: [
      ...Object.entries(mapAt(old, 'mirrors')).map(([registry, value]) => ({
        registry,
        endpoints: textsAt(value, 'endpoints'),
      })),
      ...all('RegistryMirrorConfig').map((document) => ({
        registry: textAt(document, 'name') ?? '',
        endpoints: listAt(document, 'endpoints').flatMap((endpoint) => textAt(endpoint, 'url') ?? []),
      })),
    ],
    tls: [...withKey('tls'), ...namesOf('RegistryTLSConfig')],
    auth: [...withKey('auth'), ...namesOf('RegistryAuthConfig')],
  };
}
