/**
 * What the virtual machine needs to be a control plane. Its programs lie in the root file system and its images only link to them, so
 * a pull takes seconds and a power cut leaves no half-downloaded program. The three static pods are relays (test/real/programs/relay).
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { buildReal } from '../../support/real.ts';
import { FOLDER } from '../cluster/folder.ts';
import { FLANNEL_INSTALLER, COREDNS, image, layerOf, publishImages } from '../cluster/images.ts';
import { each, writeFiles, type Entry, type Files } from '../cluster/parts.ts';
import { addressOf, SITE, VM, type VmRole } from '../cluster/site.ts';
import { ALL_TALOS, KUBERNETES_VERSIONS, labRelease } from '../cluster/versions.ts';
import { busyboxFiles, fromDebian } from './busybox.ts';
import { REGISTRY } from './downloads.ts';
import { kubernetesPrograms } from '../cluster/kubernetes.ts';
import { talosProgram } from '../cluster/talos-programs.ts';

const KUBERNETES = Object.values(KUBERNETES_VERSIONS);
const COMPONENTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

/** A container whose image has the folder /node gets the node's /usr there. */
const RUNC = `for word; do
  if [ "$previous" = --bundle ] && [ -d "$word/rootfs/node" ]; then
    /usr/bin/sed -i 's|"mounts":\\[|&{"destination":"/node","type":"bind","source":"/usr","options":["bind","ro"]},|' "$word/config.json"
  fi
  previous=$word
done
exec /usr/bin/crun "$@"`;

/** Commands reach the API server without two passes through the emulator. */
const SHORTCUT = `table ip relays {
  chain output {
    type nat hook output priority -100
    ip daddr ${addressOf(VM.name)} tcp dport 6443 dnat to ${SITE.gateway}
  }
}`;

/** Additions to the root file system. An image's tag chooses the version. */
export async function controlPlaneFiles(): Promise<Files> {
  const files: Record<string, Entry> = {
    'usr/bin/runc': { script: RUNC },
    'usr/libexec/relay': { copy: await buildReal('relay') },
    'usr/libexec/node-parts': { copy: await buildReal('node-parts') },
    'usr/libexec/coredns': { copy: await buildReal('coredns') },
  };
  for (const talos of ALL_TALOS) files[`usr/libexec/etcd-${talos}`] = { copy: await talosProgram('etcd', talos) };

  for (const version of KUBERNETES)
    for (const name of ['kubelet', 'kube-proxy'])
      files[`usr/libexec/${name}-${version}`] = { copy: join(await kubernetesPrograms(version), name) };

  return files;
}

export function publishControlPlaneImages(): void {
  const base = layerOf({
    ...busyboxFiles(),
    node: 'folder',
    'usr/lib/x86_64-linux-gnu': { link: '/node/lib/x86_64-linux-gnu' },
    'usr/lib64/ld-linux-x86-64.so.2': { link: '/node/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2' },
    // Without this file nft lists protocols by number, and kube-proxy deletes its own rules as unknown ones.
    ...fromDebian(['etc/protocols']),
    'usr/bin/nft': { link: '/node/bin/nft' },
    ...each(COMPONENTS.map((name) => `usr/local/bin/${name}`).join(' '), { link: '/node/libexec/relay' }),
    'usr/libexec/coredns': { link: '/node/libexec/coredns' },
    coredns: { script: COREDNS },
    ...FLANNEL_INSTALLER,
    'opt/bin/flanneld': { link: '/node/libexec/node-parts' },
  });
  const ofTalos = ALL_TALOS.flatMap((talos) => {
    const tags = labRelease(talos);
    const etcd = layerOf({ 'usr/local/bin/etcd': { link: `/node/libexec/etcd-${talos}` } });

    return [
      image(`small/etcd:${tags.etcd}`, '/usr/local/bin/etcd', base, etcd),
      image(`small/coredns/coredns:${tags.coredns}`, '/coredns', base),
      image(`small/siderolabs/flannel:${tags.flannel}`, '/opt/bin/flanneld', base),
    ];
  });
  const ofKubernetes = KUBERNETES.flatMap((version) => {
    const own = layerOf({
      'kubernetes-version': { text: version },
      'usr/local/bin/kubelet': { link: `/node/libexec/kubelet-${version}` },
      'usr/local/bin/kube-proxy': { link: `/node/libexec/kube-proxy-${version}` },
    });
    return [
      image(`small/siderolabs/kubelet:v${version}`, '/usr/local/bin/kubelet', base, own),
      ...[...COMPONENTS, 'kube-proxy'].map((name) =>
        image(`small/${name}:v${version}`, `/usr/local/bin/${name}`, base, own),
      ),
    ];
  });
  publishImages(REGISTRY, [
    image('small/pause:3.10.1', '/pause', base),
    image('small/library/busybox:latest', '/usr/bin/env', base),
    ...ofTalos,
    ...ofKubernetes,
  ]);
}

/** The service that runs the real components, for the cluster's network namespace. A single node would lose its own elections to its slow etcd. */
export async function relaysCommand(role: VmRole): Promise<readonly string[]> {
  const versions = join(FOLDER, 'components');
  if (!existsSync(versions))
    for (const version of KUBERNETES) writeFiles(versions, { [version]: { link: await kubernetesPrograms(version) } });
  const flags = role === 'alone' ? ['--leader-elect=false'] : [];
  const service = [await buildReal('relay'), versions, join(FOLDER, 'memory/relays'), ...flags];
  return ['sh', '-ec', `echo '${SHORTCUT}' | nft -f -\nexec "$@"`, 'sh', ...service];
}
