/**
 * The Image Factories of a simulated world, one for each address, and what its machines can pull from them. Each begins as the real one:
 * it knows only what was submitted to it.
 */
import { findExtension, shortName } from '../../catalog/extensions/extensions.ts';
import type { Clock } from '../../base/system.ts';
import type { ImageContent, PulledImage } from '../machine/turn.ts';
import { createSimFactory, type SimFactory } from './factory.ts';

export interface SimFactories {
  /** `factory.talos.dev`, `10.0.4.2:8080` */
  at(host: string): SimFactory;
  /** The image that a machine gets from this reference. All images that no factory makes exist. */
  pull(reference: string): PulledImage;
  /** Whether an ISO, a disk image or the like can be had at this address. */
  hasImage(url: string): boolean;
  /** A fetch in this world. */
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
  // As containerd says it; only a 404 is "not found", and Talos soon gives up on that.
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
    ...(overlay && { overlay }),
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
