/**
 * The simulated factory's registry. Each installer image is an index of amd64 and arm64 with one small layer that identifies it. The content
 * is made up; the format follows the OCI distribution specification.
 */
import { createHash } from 'node:crypto';
import type { Context } from 'hono';

export interface InstallerName {
  readonly schematicId: string;
  readonly platform: string;
  readonly secureboot: boolean;
  /** The image tag (a Talos version with a leading `v`) or a digest. */
  readonly reference: string;
}

/** Parses a registry path such as `/v2/metal-installer-secureboot/<id>/manifests/v1.13.9`. Undefined if it is not an installer path. */
export function parseInstallerPath(
  path: string,
): (InstallerName & { readonly kind: 'manifests' | 'blobs' }) | undefined {
  const match = /^\/v2\/(?:([a-z0-9-]+?)-)?installer(-secureboot)?\/([0-9a-f]{64})\/(manifests|blobs)\/([^/]+)$/.exec(
    path,
  );
  if (match === null) return undefined;

  const [, platform = 'metal', secureboot, schematicId = '', kind, reference = ''] = match;
  return {
    platform,
    secureboot: secureboot !== undefined,
    schematicId,
    kind: kind === 'blobs' ? 'blobs' : 'manifests',
    reference,
  };
}

interface StoredBlob {
  readonly bytes: Buffer;
  readonly type: string;
}

const INDEX = 'application/vnd.oci.image.index.v1+json';
const MANIFEST = 'application/vnd.oci.image.manifest.v1+json';
const CONFIG = 'application/vnd.oci.image.config.v1+json';
const LAYER = 'application/vnd.oci.image.layer.v1.tar';

export interface InstallerRegistry {
  /** A digest resolves only after its index has been requested by version. */
  answer(name: InstallerName, context: Context): Response;
}

export function createInstallerRegistry(): InstallerRegistry {
  const byDigest = new Map<string, StoredBlob>();
  const storeBlob = (
    bytes: Buffer,
    type: string,
  ): { readonly mediaType: string; readonly digest: string; readonly size: number } => {
    const digest = `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
    byDigest.set(digest, { bytes, type });
    return { mediaType: type, digest, size: bytes.length };
  };
  const json = (value: unknown, type: string): ReturnType<typeof storeBlob> =>
    storeBlob(Buffer.from(JSON.stringify(value)), type);
  const build = ({ schematicId, platform, secureboot, reference }: InstallerName): string => {
    const manifests = ['amd64', 'arm64'].map((architecture) => {
      const layer = storeBlob(
        Buffer.from(
          JSON.stringify({ installer: { schematicId, platform, secureboot, talos: reference, architecture } }),
        ),
        LAYER,
      );
      const config = json({ architecture, os: 'linux', rootfs: { type: 'layers', diff_ids: [layer.digest] } }, CONFIG);

      return {
        ...json({ schemaVersion: 2, mediaType: MANIFEST, config, layers: [layer] }, MANIFEST),
        platform: { architecture, os: 'linux' },
      };
    });
    return json({ schemaVersion: 2, mediaType: INDEX, manifests }, INDEX).digest;
  };

  return {
    answer(name, context) {
      const digest = name.reference.startsWith('sha256:') ? name.reference : build(name);
      const found = byDigest.get(digest);
      if (found === undefined) return context.json({ errors: [{ code: 'BLOB_UNKNOWN' }] }, 404);

      const headers = {
        'content-type': found.type,
        'content-length': String(found.bytes.length),
        'docker-content-digest': digest,
      };

      return new Response(context.req.method === 'HEAD' ? null : new Uint8Array(found.bytes), { headers });
    },
  };
}
