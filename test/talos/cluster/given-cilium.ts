/** Cilium's charts and images, which no registry of the tests serves. The lab takes them from a directory (docs/talos-lab.md). */
import { readFileSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import { CILIUM_RELEASES } from '../../../src/catalog/addon-releases.ts';
import { compareVersions } from '../../../src/catalog/version.ts';
import { writeFiles } from './parts.ts';

const given = process.env['ICHOR_LAB_CILIUM'];
export const CILIUM_DIRECTORY: string | undefined = given ? resolve(given) : undefined;

const versions = CILIUM_DIRECTORY === undefined ? [] : chartVersions(CILIUM_DIRECTORY);

/** The two releases of a minor upgrade. The simulator needs no directory, and has the catalog's. */
export const CILIUM_VERSIONS = {
  older: versions.at(0) ?? (CILIUM_RELEASES[1] ?? CILIUM_RELEASES[0]).version,
  newer: versions.at(-1) ?? CILIUM_RELEASES[0].version,
};

function chartVersions(directory: string): readonly string[] {
  const charts = join(directory, 'charts');
  const found = readdirSync(charts).flatMap((name) => /^cilium-(.+)\.tgz$/.exec(name)?.[1] ?? []);
  if (found.length === 0) throw new Error(`${charts} has no chart named cilium-VERSION.tgz`);

  return found.toSorted(compareVersions);
}

const NAME = 'org.opencontainers.image.ref.name';
const imageIndex = z.object({
  manifests: z.array(z.object({ digest: z.string(), annotations: z.object({ [NAME]: z.string() }) })),
});

/** Links the charts and the images into the folder that the registry serves. The registry ignores an image's host. */
export function publishCilium(registry: string, directory: string): void {
  const layout = join(directory, 'images');
  const blobs = join(layout, 'blobs/sha256');
  const { manifests } = imageIndex.parse(JSON.parse(readFileSync(join(layout, 'index.json'), 'utf8')));

  writeFiles(registry, { charts: { link: join(directory, 'charts') } });
  for (const hash of readdirSync(blobs))
    writeFiles(registry, { [`blobs/sha256:${hash}`]: { link: join(blobs, hash) } });

  for (const { digest, annotations } of manifests) {
    const path = annotations[NAME].replace(/^[^/]+\//, '').replace(':', '/manifests/');
    writeFiles(registry, { [path]: { link: join(registry, 'blobs', digest) } });
  }
}
