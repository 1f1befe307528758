/**
 * The Image Factories of a simulation, one per host, and image pulls from them. Like the real factory, each knows only the schematics
 * submitted to it.
 */
import { findExtension, shortName } from '../../catalog/extensions/extensions.ts';
import type { Clock } from '../../base/system.ts';
import type { ImageContent, PulledImage } from '../machine/turn.ts';
import { createSimFactory, type SimFactory } from './factory.ts';

export interface SimFactories {
  /** Returns the factory at a host, such as `factory.talos.dev` or `10.0.4.2:8080`. */
  at(host: string): SimFactory;
  /** Resolves an image reference. An image that does not come from a factory is assumed to exist. */
  pull(reference: string): PulledImage;
  /** Whether this URL serves an ISO, disk image or other asset. */
  hasImage(url: string): boolean;
  /** A `fetch` that is answered by the simulated factories. */
  fetch(url: string, init?: RequestInit): Promise<Response>;
}

const PUBLIC_HOST = 'factory.talos.dev';

export function createSimFactories(clock: Clock): SimFactories {
  const factories = new Map<string, SimFactory>();
  const at = (host: string): SimFactory => {
    const factory =
      factories.get(host) ?? createSimFactory({ clock, versions: 'every', isPublic: host === PUBLIC_HOST });
    factories.set(host, factory);
    return factory;
  };

  return {
    at,
    pull: (reference) => pull(at, reference),
    hasImage(url) {
      const [, , id = '', talos = ''] = new URL(url).pathname.split('/');
      return at(new URL(url).host).whyNone(id, talos) === undefined;
    },
    fetch: async (url, init) => at(new URL(url).host).app.request(url, init),
  };
}

function pull(at: SimFactories['at'], reference: string): PulledImage {
  const name = installerName(reference);
  if (name === undefined) return { kind: 'there' };

  const factory = at(name.host);
  const refusal = factory.whyNone(name.schematicId, name.talos);

  // containerd's error texts. Only a 404 gives "not found", which Talos soon stops retrying.
  if (refusal !== undefined)
    return refusal.status === 404
      ? { kind: 'missing', why: `${reference}: not found` }
      : { kind: 'missing', why: `unexpected status from GET request to ${name.url}: ${refusal.status} Bad Request` };

  const { customization = {}, overlay } = factory.schematic(name.schematicId) ?? {};
  const { systemExtensions, extraKernelArgs = [] } = customization;
  if (overlay === undefined && systemExtensions === undefined && extraKernelArgs.length === 0) return { kind: 'there' };

  const extensions = (systemExtensions?.officialExtensions ?? []).map((extension) => builtName(extension, name.talos));
  const content: ImageContent = {
    talos: name.talos,
    extensions,
    kernelArgs: extraKernelArgs,
    overlay,
  };

  return { kind: 'there', content };
}

/** The factory builds a renamed extension under its new name. */
function builtName(name: string, talos: string): string {
  const found = findExtension(name, talos);
  return found.kind === 'unknown' ? shortName(name) : found.extension.name;
}

function installerName(
  reference: string,
): { readonly host: string; readonly schematicId: string; readonly talos: string; readonly url: string } | undefined {
  const match = /^([^/]+)\/((?:[a-z0-9-]+-)?installer(?:-secureboot)?\/([0-9a-f]{64})):(v[\w.-]+)$/.exec(reference);
  if (match === null) return undefined;
  const [, host = '', repository = '', schematicId = '', talos = ''] = match;
  return { host, schematicId, talos, url: `https://${host}/v2/${repository}/manifests/${talos}` };
}
