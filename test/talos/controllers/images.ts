/** The images of a cluster that `hasControllers`: real flannel, Flux and Helm. CI never builds them. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { installCondaPackage } from '../../support/conda.ts';
import { buildReal, cacheDirectory } from '../../support/real.ts';
import { FLANNEL_INSTALLER, baseLayer, image, layerOf, type Image } from '../cluster/images.ts';
import type { Controllers } from '../cluster/site.ts';
import { labRelease, type TalosVersion } from '../cluster/versions.ts';

const FLUX_CONTROLLERS: Readonly<Record<string, string>> = {
  'source-controller': '1.9.5',
  'kustomize-controller': '1.9.5',
  'helm-controller': '1.6.3',
};

/** The CNI plugin `flannel` stays our stand-in. It reads the node's pod range from a file of its own. */
const FLANNELD = `cd /run/flannel
(
  until [ -s subnet.env ]; do sleep 1; done
  . ./subnet.env
  printf %s "$(ipcalc -n "$FLANNEL_SUBNET" | cut -d= -f2)/\${FLANNEL_SUBNET#*/}" > pod-range
) &
exec /usr/libexec/flanneld "$@"`;

/** Builds what is missing. Flannel also has the name that Talos asks for, so it replaces the stand-in if it is published later. */
export async function controllerImages(talos: TalosVersion, wanted: Controllers): Promise<readonly Image[]> {
  if (wanted === false) return [];

  const base = baseLayer();
  const flannel = layerOf({
    ...FLANNEL_INSTALLER,
    'opt/bin/flanneld': { script: FLANNELD },
    'usr/libexec/flanneld': { copy: await buildReal('flanneld-0.27.4') },
  });
  const helm = layerOf({ 'usr/bin/helm': { copy: await buildReal('helm') } });
  const images = [
    image(`siderolabs/flannel:${labRelease(talos).flannel}`, '/opt/bin/flanneld', base, flannel),
    image('library/flannel:0.27.4', '/opt/bin/flanneld', base, flannel),
    image('library/helm:latest', '/usr/bin/helm', base, helm),
  ];
  if (wanted === 'without-flux') return images;

  for (const [name, version] of Object.entries(FLUX_CONTROLLERS)) {
    const layer = layerOf({ [name]: { copy: await buildReal(`${name}-${version}`) } });
    images.push({ ...image(`fluxcd/${name}:v${version}`, `/${name}`, base, layer), user: '65534:65534' });
  }

  return images;
}

/** Traefik and local-path-provisioner. Only the scenarios that need them build and publish them. */
export async function gatewayAndStorageImages(): Promise<readonly Image[]> {
  const traefik = join(installCondaPackage('traefik=3.7.1', cacheDirectory()), 'traefik');
  // The tag is that of examples/https. The program is an earlier patch release.
  return [programImage('library/traefik:v3.7.12', traefik), await localPathImage()];
}

export async function localPathImage(): Promise<Image> {
  return programImage('rancher/local-path-provisioner:v0.0.37', await buildReal('local-path-provisioner-0.0.37'));
}

function programImage(name: string, copy: string): Image {
  return image(name, '/main', baseLayer(), layerOf({ main: { copy } }));
}

/** Flux' own manifest for these controllers, with the tags of the versions that are built. */
export async function fluxManifest(): Promise<string> {
  const args = ['install', '--export', `--components=${Object.keys(FLUX_CONTROLLERS).join(',')}`];
  const manifest = execFileSync(await buildReal('flux'), args, { encoding: 'utf8', maxBuffer: 2 ** 24 });
  return manifest.replaceAll(/(?<=image: ghcr\.io\/fluxcd\/(\S+):v)\S+/g, (tag, name) => FLUX_CONTROLLERS[name] ?? tag);
}
