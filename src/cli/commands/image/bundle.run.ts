import { once } from 'node:events';
import { createServer } from 'node:http';
import { resolve } from 'node:path';
import { podImages } from '../../../addons/pod-images.ts';
import { recipesOf } from '../../../addons/recipes.ts';
import { factoryFetchOf } from '../../../app/environment/environment.ts';
import { selectNodes } from '../../../app/project/cluster-file.ts';
import { prepareFactoryImages } from '../../../app/runs/image-factory.ts';
import { decimalSize } from '../../../base/byte-size.ts';
import { IchorError } from '../../../base/errors.ts';
import { hostAndPort, startListening } from '../../../base/listen.ts';
import { wallClock } from '../../../base/system.ts';
import { mediaOf } from '../../../catalog/boot.ts';
import { verifyBundle } from '../../../images/bundle/bundle.ts';
import { exportBundle, type BundledAssetName } from '../../../images/bundle/export.ts';
import { createBundleServer } from '../../../images/bundle/serve.ts';
import { createAssetCache } from '../../../images/cache/asset-cache.ts';
import { createFactoryClient } from '../../../images/factory/client.ts';
import { createImagePlanner, firstBootImageOf, mediaImageOf } from '../../../images/node-image.ts';
import { requiredInstaller, requiredMedia } from '../../../images/required-images.ts';
import { PUBLIC_FACTORY } from '../../../images/urls.ts';
import { containersOf, CRON_JOBS, parseWorkload } from '../../../kubernetes/kinds/workloads.ts';
import type { Cluster, NodeSpec } from '../../../spec/model.ts';
import { requireCluster } from '../../cluster-file.ts';
import { createYesNoPrompt } from '../../cluster/approval.ts';
import type { IchorContext } from '../../context.ts';
import { Exit } from '../../failure.ts';
import type { OutputFlags } from '../../flags.ts';
import { createProgressPrinter } from '../../image-fetcher.ts';
import { listenAddress } from '../../listen.ts';
import { print, printJson, say } from '../../output.ts';
import { openEnvironment } from '../../world.ts';
import type { BundleCreateFlags, BundleServeFlags } from './bundle.ts';

export async function runBundleCreate(this: IchorContext, flags: BundleCreateFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const nodes = selectNodes(cluster, flags.node);
  const base = requireSingleFactory(nodes);
  const clock = wallClock;
  const environment = openEnvironment(this, {});
  const fetch = factoryFetchOf(environment);
  const planOf = createImagePlanner(cluster);
  const kept = nodes.filter(({ boot, meta }) => (boot.media ?? meta) !== undefined);
  const assets = flags.asset ?? assetsOf(nodes);
  const wanted = nodes.flatMap((node) =>
    [requiredInstaller(cluster, node), requiredMedia(cluster, node)].map((requiredImage) => ({
      ...requiredImage,
      installs: false,
    })),
  );
  const isSimulated = environment.simulated !== undefined;
  const access = { fetch, confirmed: flags.confirm, ask: createYesNoPrompt(this), isSimulated };
  await prepareFactoryImages(this, cluster, { access, wanted }, this.signal);
  const bundle = await exportBundle(
    {
      factory: createFactoryClient({ base, fetch, clock }),
      cache: createAssetCache({ folder: environment.imageFolder, fetch, clock }),
      fetch,
      clock,
      insecure: base.startsWith('http:') ? [new URL(base).host] : [],
    },
    {
      folder: resolve(this.cwd, flags.to),
      plans: [...new Set(nodes.map(planOf))],
      // Nodes with their own boot media get that ISO through `media`. Include the regular ISO only if another node needs it.
      assets: kept.length === nodes.length ? assets.filter((name) => name !== 'iso') : assets,
      media: assets.includes('iso') ? kept.map((node) => mediaImageOf(cluster, node)) : [],
      firstBoot: nodes.flatMap((node) => (node.meta === undefined ? [] : firstBootImageOf(cluster, node))),
      images: [
        ...(flags.kubernetes ? [...kubernetesImages(nodes), ...addonImages(cluster)] : []),
        ...(flags.image ?? []),
      ],
      signal: this.signal,
      onStep: (text) => say(this, text),
      onProgress: createProgressPrinter(this),
    },
  );
  const sizeBytes = sizeOf(bundle);
  if (flags.output === 'json') return printJson(this, { folder: flags.to, sizeBytes, ...bundle });

  print(
    this,
    `${flags.to}: ${bundle.schematics.length} schematics, ${bundle.assets.length} boot assets, ${bundle.images.length} images, ${decimalSize(sizeBytes)}.`,
  );

  if (flags.kubernetes && flags.image === undefined)
    say(
      this,
      'CoreDNS, etcd, pause and the CNI are not in the bundle: add them with --image; `talosctl image default` lists them.',
    );
}

export async function runBundleVerify(this: IchorContext, flags: OutputFlags, folder: string): Promise<void> {
  const problems = await verifyBundle(resolve(this.cwd, folder));
  if (flags.output === 'json') printJson(this, { folder, ok: problems.length === 0, problems });
  else if (problems.length === 0) print(this, `${folder} is intact.`);
  else print(this, problems.map(({ of, sha256, why }) => `${of}: ${sha256.slice(0, 12)} ${why}`).join('\n'));

  if (problems.length === 0) return;

  say(this, 'Recreate the bundle with `ichor image bundle create`, or copy it again.');
  throw new Exit(3);
}

export async function runBundleServe(this: IchorContext, flags: BundleServeFlags, folder: string): Promise<void> {
  const listen = listenAddress(flags.listen);
  const app = await createBundleServer(resolve(this.cwd, folder));
  const { getRequestListener } = await import('@hono/node-server');
  const server = createServer(getRequestListener(app.fetch));
  const port = await startListening(server, listen);
  say(this, `Serving ${folder} at http://${hostAndPort(listen.host, port)} until stopped.`);
  if (!this.signal.aborted) await once(this.signal, 'abort');
  server.closeAllConnections();
  server.close();
}

function requireSingleFactory(nodes: readonly NodeSpec[]): string {
  const factories = [...new Set(nodes.map(({ image }) => image.factory ?? PUBLIC_FACTORY))];
  const [only = PUBLIC_FACTORY, ...others] = factories;
  if (others.length === 0) return only;
  throw new IchorError('unsupported', `the nodes use images from several factories: ${factories.join(', ')}`, {
    hint: 'Create one bundle per factory, selecting its nodes with --node.',
  });
}

/** The assets that the nodes need for their first boot. */
function assetsOf(nodes: readonly NodeSpec[]): readonly BundledAssetName[] {
  const media = nodes.flatMap(({ boot }) => mediaOf(boot));
  const isNetwork = media.includes('pxe') || media.includes('http');
  const assets: BundledAssetName[] = isNetwork ? ['kernel', 'initramfs', 'cmdline'] : [];
  if (media.includes('disk')) assets.push('diskImage');
  if (assets.length === 0 || media.includes('usb') || media.includes('iso') || media.includes('redfish'))
    assets.unshift('iso');

  return assets;
}

/** Images of add-on test pods and of workloads that Ichor defines. Images in charts and manifests are not included. */
export function addonImages(cluster: Cluster): readonly string[] {
  const recipes = recipesOf(cluster);
  const own = recipes
    .flatMap(({ objects }) => objects)
    .flatMap((object) => {
      if (object.kind === 'CronJob') return containersOf(CRON_JOBS.parse(object));
      return ['DaemonSet', 'Deployment', 'StatefulSet', 'Job'].includes(object.kind)
        ? containersOf(parseWorkload(object))
        : [];
    });

  return [
    ...(recipes.some(({ proof }) => proof !== undefined) ? [podImages(cluster).test] : []),
    ...own.flatMap(({ image }) => image ?? []),
  ];
}

/** The Kubernetes images for the configured versions, named as in Talos' constants. */
function kubernetesImages(nodes: readonly NodeSpec[]): readonly string[] {
  return [...new Set(nodes.map(({ kubernetes }) => kubernetes))].flatMap((version) => [
    `ghcr.io/siderolabs/kubelet:${version}`,
    ...['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy'].map(
      (name) => `registry.k8s.io/${name}:${version}`,
    ),
  ]);
}

function sizeOf({
  assets,
  images,
}: {
  readonly assets: readonly { readonly sha256: string; readonly sizeBytes: number }[];
  readonly images: readonly { readonly blobs: readonly { readonly sha256: string; readonly sizeBytes: number }[] }[];
}): number {
  const blobs = new Map(
    [...assets, ...images.flatMap((image) => image.blobs)].map(({ sha256, sizeBytes }) => [sha256, sizeBytes]),
  );
  return [...blobs.values()].reduce((sum, sizeBytes) => sum + sizeBytes, 0);
}
