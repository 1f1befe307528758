/**
 * The container images that a cluster pulls, made of real programs and served under their usual names. Layers are not compressed: the
 * nodes share two processors, and the network is memory.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { APP_IMAGE } from '../../../src/app/first-repository/manifests.ts';
import { buildReal } from '../../support/real.ts';
import { cachedPart, debianFiles, writeFiles, type Files } from './parts.ts';
import { KUBERNETES_VERSIONS, labRelease, type TalosVersion } from './versions.ts';
import { kubernetesPrograms } from './kubernetes.ts';
import { talosProgram } from './talos-programs.ts';

export interface Layer {
  readonly file: string;
  readonly digest: string;
  readonly size: number;
}

export interface Image {
  /** `REPOSITORY:TAG`, without the registry's host. */
  readonly name: string;
  readonly entrypoint: string;
  /** `UID:GID`; root if absent. */
  readonly user?: string;
  readonly layers: readonly Layer[];
}

/**
 * The kubelet ends unless it finds or can write these values. It finds them in plain files; the computer's own stay as they are.
 * From 1.35 on it also ends on cgroup v1, unless `failCgroupV1` is off. The flag keeps that setting out of the cluster file.
 */
const KUBELET = `cover() { echo "$2" > "/tmp/\${1##*/}"; mount --bind "/tmp/\${1##*/}" "/proc/sys/$1"; }
cover vm/overcommit_memory 1
cover vm/panic_on_oom 0
cover kernel/panic 10
cover kernel/panic_on_oops 1
cover kernel/keys/root_maxkeys 1000000
cover kernel/keys/root_maxbytes 25000000
cover kernel/random/boot_id "$(cat /run/boot-id)"
exec /usr/libexec/kubelet --fail-cgroupv1=false "$@"`;

/** This CoreDNS is older than the `disable` lines of Talos' Corefile. */
export const COREDNS: string = `grep -v '^ *disable ' /etc/coredns/Corefile > /dev/shm/Corefile
exec /usr/libexec/coredns -conf /dev/shm/Corefile`;

/** From Talos 1.15 on, flannel's init container copies its config with this program. */
export const FLANNEL_INSTALLER: Files = { 'opt/bin/install-conf': { script: 'cp "$@"' } };

/** All that nodes of this version may ask for. Builds what is missing. */
export async function imagesFor(talos: TalosVersion): Promise<readonly Image[]> {
  const tags = labRelease(talos);
  const own = { copy: await buildReal('node-parts') };
  const etcd = { copy: await talosProgram('etcd', talos) };
  const coredns = { copy: await buildReal('coredns') };
  const flannel = layerOf({ ...FLANNEL_INSTALLER, 'opt/bin/flanneld': own });
  const base = baseLayer();

  return [
    image('pause:3.10.1', '/pause', layerOf({ pause: own })),
    image('library/busybox:latest', '/usr/bin/env', base),
    image(APP_IMAGE.replace('docker.io/', ''), '/usr/bin/env', base),
    image(`etcd:${tags.etcd}`, '/usr/local/bin/etcd', layerOf({ 'usr/local/bin/etcd': etcd })),
    image(`siderolabs/flannel:${tags.flannel}`, '/opt/bin/flanneld', base, flannel),
    image(
      `coredns/coredns:${tags.coredns}`,
      '/coredns',
      base,
      layerOf({ coredns: { script: COREDNS }, 'usr/libexec/coredns': coredns }),
    ),
    ...(await kubernetesImages(KUBERNETES_VERSIONS.older, base)),
    ...(await kubernetesImages(KUBERNETES_VERSIONS.newer, base)),
  ];
}

/** Writes the folder that the registry serves; layers are links into the cache. If two images have one name, the later one is served. */
export function publishImages(folder: string, images: readonly Image[]): void {
  for (const { name, entrypoint, user, layers } of new Map(images.map((one) => [one.name, one])).values()) {
    const config = JSON.stringify({
      architecture: process.arch === 'x64' ? 'amd64' : process.arch,
      os: 'linux',
      config: { Entrypoint: [entrypoint], User: user, Env: ['PATH=/usr/local/bin:/usr/bin'] },
      rootfs: { type: 'layers', diff_ids: layers.map(({ digest }) => digest) },
    });
    const manifest = JSON.stringify({
      schemaVersion: 2,
      mediaType: 'application/vnd.oci.image.manifest.v1+json',
      config: { mediaType: 'application/vnd.oci.image.config.v1+json', digest: digestOf(config), size: config.length },
      layers: layers.map(({ digest, size }) => ({ mediaType: 'application/vnd.oci.image.layer.v1.tar', digest, size })),
    });
    writeFiles(folder, {
      ...Object.fromEntries(layers.map(({ digest, file }) => [`blobs/${digest}`, { link: file }])),
      [`blobs/${digestOf(config)}`]: { text: config },
      [`blobs/${digestOf(manifest)}`]: { text: manifest },
      [name.replace(':', '/manifests/')]: { text: manifest },
    });
  }
}

async function kubernetesImages(version: string, base: Layer): Promise<readonly Image[]> {
  const bin = await kubernetesPrograms(version);
  const components = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy'].map((name) => {
    const path = `/usr/local/bin/${name}`;
    return image(`${name}:v${version}`, path, base, layerOf({ [path]: { copy: join(bin, name) } }));
  });
  const kubelet = layerOf({
    'usr/local/bin/kubelet': { script: KUBELET },
    'usr/libexec/kubelet': { copy: join(bin, 'kubelet') },
  });

  return [...components, image(`siderolabs/kubelet:v${version}`, '/usr/local/bin/kubelet', base, kubelet)];
}

export function baseLayer(): Layer {
  const files: Files = {
    'etc/passwd': { text: 'root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n' },
    'var/run': { link: '/run' },
    run: 'folder',
    tmp: 'folder',
  };
  return layerOf(files, debianFiles().system);
}

export function image(name: string, entrypoint: string, ...layers: readonly Layer[]): Image {
  return { name, entrypoint, layers };
}

export function layerOf(files: Files, below?: string): Layer {
  const part = cachedPart('layer', [files, below], (folder) => {
    const tree = join(folder, 'tree');
    const archive = join(folder, 'layer.tar');
    if (below !== undefined) execFileSync('cp', ['-a', below, tree]);
    writeFiles(tree, files);
    execFileSync('tar', ['-cf', archive, '--owner=0', '--group=0', '--mode=go+rX', '-C', tree, '.']);
    writeFileSync(join(folder, 'digest'), digestOf(readFileSync(archive)));
    rmSync(tree, { recursive: true });
  });
  const file = join(part, 'layer.tar');

  return { file, digest: readFileSync(join(part, 'digest'), 'utf8'), size: statSync(file).size };
}

function digestOf(content: string | Buffer): string {
  return `sha256:${createHash('sha256').update(content).digest('hex')}`;
}
