/**
 * What the virtual machine needs to be the only control plane. Its programs lie in the root file system and its images only link to them, so
 * a pull takes seconds and a power cut leaves no half-downloaded program. The three static pods are relays (test/real/programs/relay).
 */
import { join } from 'node:path';
import { installCondaPackage } from '../../support/conda.ts';
import { buildReal, cacheDirectory } from '../../support/real.ts';
import { FOLDER } from '../cluster/folder.ts';
import { image, layerOf, publishImages } from '../cluster/images.ts';
import { each, type Files } from '../cluster/parts.ts';
import { addressOf, SITE, VM } from '../cluster/site.ts';
import { DEFAULT_TALOS, KUBERNETES_VERSIONS, TALOS_VERSIONS } from '../cluster/versions.ts';
import { busyboxFiles, IDLE } from './busybox.ts';
import { REGISTRY } from './downloads.ts';

const KUBERNETES = KUBERNETES_VERSIONS.newer;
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

/** Additions to the root file system. */
export async function controlPlaneFiles(): Promise<Files> {
  return {
    'usr/bin/runc': { script: RUNC },
    'usr/libexec/etcd': { copy: await buildReal(`etcd-of-talos-${DEFAULT_TALOS}`) },
    'usr/libexec/kubelet': { copy: join(kubernetesPrograms(), 'kubelet') },
    'usr/libexec/relay': { copy: await buildReal('relay') },
  };
}

/** All have the same layer. kube-proxy does nothing and CoreDNS only answers its probes, so there are no Services and no names. */
export function publishControlPlaneImages(): void {
  const layer = layerOf({
    ...busyboxFiles(),
    node: 'folder',
    'usr/lib/x86_64-linux-gnu': { link: '/node/lib/x86_64-linux-gnu' },
    'usr/lib64/ld-linux-x86-64.so.2': { link: '/node/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2' },
    'usr/local/bin/etcd': { link: '/node/libexec/etcd' },
    'usr/local/bin/kubelet': { link: '/node/libexec/kubelet' },
    ...each(['coredns', ...COMPONENTS.map((name) => `usr/local/bin/${name}`)].join(' '), {
      link: '/node/libexec/relay',
    }),
    'opt/bin/flanneld': { script: `printf 10.244.0.0/24 > /run/flannel/pod-range\n${IDLE.script}` },
  });
  const tags = TALOS_VERSIONS[DEFAULT_TALOS];
  publishImages(REGISTRY, [
    image('small/pause:3.10.1', '/pause', layer),
    image('small/library/busybox:latest', '/usr/bin/env', layer),
    image(`small/etcd:${tags.etcd}`, '/usr/local/bin/etcd', layer),
    image(`small/coredns/coredns:${tags.coredns}`, '/coredns', layer),
    image(`small/siderolabs/flannel:${tags.flannel}`, '/opt/bin/flanneld', layer),
    image(`small/siderolabs/kubelet:v${KUBERNETES}`, '/usr/local/bin/kubelet', layer),
    ...[...COMPONENTS, 'kube-proxy'].map((name) =>
      image(`small/${name}:v${KUBERNETES}`, `/usr/local/bin/${name}`, layer),
    ),
  ]);
}

/** The service that runs the real components, for the cluster's network namespace. */
export async function relaysCommand(): Promise<readonly string[]> {
  const service = [await buildReal('relay'), kubernetesPrograms(), join(FOLDER, 'memory/relays')];
  return ['sh', '-ec', `echo '${SHORTCUT}' | nft -f -\nexec "$@"`, 'sh', ...service];
}

function kubernetesPrograms(): string {
  return installCondaPackage(`kubernetes-server=${KUBERNETES}`, cacheDirectory());
}
