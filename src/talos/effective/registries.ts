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
  /** Those with `overridePath` and no `/v2`. Talos then adds none, so they miss the registry's API. Absent if there are none. */
  readonly withoutApi?: readonly string[];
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
        ...withoutApi(overridesPath(value) ? textsAt(value, 'endpoints') : []),
      })),
      ...all('RegistryMirrorConfig').map((document) => ({
        registry: textAt(document, 'name') ?? '',
        endpoints: listAt(document, 'endpoints').flatMap((endpoint) => textAt(endpoint, 'url') ?? []),
        ...withoutApi(
          listAt(document, 'endpoints')
            .filter(overridesPath)
            .flatMap((endpoint) => textAt(endpoint, 'url') ?? []),
        ),
      })),
    ],
    tls: [...withKey('tls'), ...namesOf('RegistryTLSConfig')],
    auth: [...withKey('auth'), ...namesOf('RegistryAuthConfig')],
  };
}

function overridesPath(value: unknown): boolean {
  return isRecord(value) && value['overridePath'] === true;
}

function withoutApi(overridden: readonly string[]): Pick<RegistryMirror, 'withoutApi'> {
  const urls = overridden.filter((url) => !/[^/]\/v2(\/|$)/.test(url));
  return urls.length === 0 ? {} : { withoutApi: urls };
}
