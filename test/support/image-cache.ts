/** Fills the image cache of a sandbox as a download would, from a simulated factory: then a boot server needs no connection to one. */
import { readFileSync } from 'node:fs';
import { realEnvironment, simulatedEnvironment } from '../../src/app/environment/environment.ts';
import { createAssetCache } from '../../src/images/cache/asset-cache.ts';
import { createFactoryClient } from '../../src/images/factory/client.ts';
import { imageOf } from '../../src/images/node-image.ts';
import { PUBLIC_FACTORY } from '../../src/images/urls.ts';
import { createSimFactory } from '../../src/sim/factory/factory.ts';
import { loadCluster } from '../../src/spec/load.ts';
import { wallClock } from '../../src/base/system.ts';
import type { Sandbox } from './cli.ts';

/** In place of the factory's stand-ins, by the beginning of the file's name: `kernel-`, `initramfs-`, `metal-`. */
export type OwnAssets = Readonly<Record<string, Buffer>>;

/** `world`: the cache of that simulation is filled, not the user's. */
export async function fillImageCache(sandbox: Sandbox, own: OwnAssets = {}, world?: string): Promise<void> {
  const clock = wallClock;
  const { app } = createSimFactory({ clock, versions: 'every' });
  const fetch = async (url: string | URL, init?: RequestInit): Promise<Response> => {
    const answer = await app.fetch(new Request(url, init));
    const file = new URL(url).pathname.split('/').at(-1) ?? '';
    const name = Object.keys(own).find((start) => file.startsWith(start));
    return answer.ok && name !== undefined ? new Response(new Uint8Array(own[name] ?? [])) : answer;
  };
  const { cluster } = await loadCluster({
    path: sandbox.path('cluster.yaml'),
    readFile: (path) => readFileSync(path, 'utf8'),
  });
  const { imageFolder } =
    world === undefined
      ? realEnvironment({ env: {}, homeDir: sandbox.path('home') })
      : simulatedEnvironment(world, clock);
  const cache = createAssetCache({ folder: imageFolder, fetch, clock });
  const factory = createFactoryClient({ base: PUBLIC_FACTORY, fetch, clock });
  if (cluster === undefined) throw new Error('the cluster file has errors');

  for (const node of cluster.nodes) {
    const { schematic = {}, secureboot, urls } = imageOf(cluster, node);
    await factory.submit(schematic, new AbortController().signal);
    for (const name of secureboot ? (['cmdline', 'uki'] as const) : (['cmdline', 'kernel', 'initramfs'] as const))
      await cache.get({ url: urls[name] });
  }
}
