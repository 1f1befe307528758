/** The root file system of a node: Talos' own machined with containerd, on a small Debian. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { buildReal } from '../../support/real.ts';
import { cachedPart, debianFiles, each, writeFiles, type Entry, type Files } from './parts.ts';
import type { TalosVersion } from './versions.ts';
import { talosProgram } from './talos-programs.ts';

const FOLDERS = `proc sys dev run tmp var system etc/cni/net.d etc/kubernetes/manifests etc/cri/conf.d/hosts usr/lib/modules
  usr/libexec/kubernetes usr/share/spdx usr/local/lib/kubelet/credentialproviders`;

/** machined or the kubelet mount over most of these. */
const EMPTY_FILES = `etc/nfsmount.conf etc/extensions.yaml etc/hosts etc/machine-id etc/ssl/certs/ca-certificates.crt
  etc/cri/conf.d/cri.toml etc/cri/conf.d/01-registries.part etc/cri/conf.d/20-customization.part etc/cri/conf.d/base-spec.json`;

const NOT_FOR_SERVICES = ['cri.v1.images', 'cri.v1.runtime', 'grpc.v1.cri', 'nri.v1.nri', 'internal.v1.opt'];

const CONTAINERD: Files = {
  'etc/containerd/config.toml': toml(
    `disabled_plugins = ${JSON.stringify(NOT_FOR_SERVICES.map((name) => `io.containerd.${name}`))}`,
  ),
  'etc/cri/containerd.toml': toml('imports = ["/etc/cri/conf.d/cri.toml"]'),
  'etc/cri/conf.d/00-base.part': toml(
    '[plugins."io.containerd.cri.v1.images"]',
    'use_local_image_pull = true',
    'discard_unpacked_layers = true',
    '[plugins."io.containerd.nri.v1.nri"]',
    'disable = true',
  ),
};

/** Builds what is missing. */
export async function rootFileSystem(talos: TalosVersion): Promise<string> {
  const { system, runtime } = debianFiles();
  const files: Files = {
    ...(await talosFiles(talos)),
    // Selects Talos' container mode.
    'usr/etc/in-container': { text: '' },
    'usr/bin/runc': { copy: await buildReal('node-parts') },
    'usr/bin/guard': { link: 'runc' },
    'usr/libexec/runc': { copy: join(runtime, 'runc') },
  };

  return cachedPart(`root-${talos}`, [system, files], (folder) => {
    execFileSync('cp', ['-a', `${system}/.`, folder]);
    writeFiles(folder, files);
  });
}

/** The files that a container and the virtual machine have in common. */
export async function talosFiles(talos: TalosVersion): Promise<Files> {
  const { runtime } = debianFiles();
  const plugins = ['bridge', 'host-local', 'loopback', 'portmap'];

  return {
    ...each(FOLDERS, 'folder'),
    ...each(EMPTY_FILES, { text: '' }),
    ...CONTAINERD,
    'etc/os-release': osRelease(talos),
    'usr/bin/init': { copy: await talosProgram('machined', talos) },
    'usr/bin/containerd': { copy: await buildReal('containerd') },
    'usr/bin/containerd-shim-runc-v2': { copy: await buildReal('containerd-shim-runc-v2') },
    'opt/cni/bin/flannel': { copy: await buildReal('node-parts') },
    ...Object.fromEntries(plugins.map((name) => [`opt/cni/bin/${name}`, { copy: join(runtime, name) }])),
  };
}

export function osRelease(talos: TalosVersion): Entry {
  return { text: `ID=talos\nNAME="Talos"\nVERSION_ID=v${talos}\nPRETTY_NAME="Talos (v${talos})"\n` };
}

function toml(...lines: readonly string[]): Entry {
  return { text: `version = 3\n${lines.join('\n')}\n` };
}
