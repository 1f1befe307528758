/**
 * The schema of `manifest.json`, the last file in a backup's tar. The manifest lists the other files, and holds metadata that a snapshot
 * lacks.
 */
import * as z from 'zod';
import { refuseNewerFormat } from '../base/format-version.ts';

/** Files are unpacked under these paths, so a path must not escape the target folder. */
const path = z.string().refine((text) => text.split('/').every((part) => /^(?!\.\.?$)[^\\\0]+$/.test(part)));

const manifest = z.object({
  v: z.literal(1),
  cluster: z.string(),
  /** RFC 3339. */
  takenAt: z.iso.datetime(),
  /** The Talos version of the node that sent the snapshot. */
  talos: z.string().optional(),
  kubernetes: z.string().optional(),
  etcd: z.string().optional(),
  revision: z.number(),
  /** The paths of the cluster file and the secrets bundle within `files`. */
  clusterFile: path.optional(),
  bundle: path.optional(),
  /** A key that the snapshot's Secrets need and the bundle lacks: `secretbox key key3`. */
  missingKey: z.string().optional(),
  /** `namedAs` is the absolute path by which the cluster file refers to the file. */
  files: z.array(z.object({ path, sha256: z.string(), namedAs: z.string().optional() })),
  /** Short descriptions of inputs that the cluster file refers to but the backup lacks. */
  notIncluded: z.array(z.string()),
});

export type BackupManifest = z.output<typeof manifest>;

/** Undefined if the text is not a manifest. Throws if a newer Ichor wrote it. */
export function parseManifest(text: string, location: string): BackupManifest | undefined {
  let stored: unknown;
  try {
    stored = JSON.parse(text);
  } catch {
    return undefined;
  }

  refuseNewerFormat(stored, location, 1);
  return manifest.safeParse(stored).data;
}
