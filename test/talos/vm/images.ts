/**
 * The container images of the virtual machine. An emulated containerd pulls about 1.5 MB a second, so these are busybox and a script,
 * which downloads the real program in seconds.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { schematicId, type Schematic } from '../../../src/talos/schematic/schematic.ts';
import { buildReal } from '../../support/real.ts';
import {
  COREDNS,
  FLANNEL_INSTALLER,
  image,
  layerOf,
  publishImages,
  type Image,
  type Layer,
} from '../cluster/images.ts';
import { addressOf } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS, LAB_RELEASES, type TalosVersion } from '../cluster/versions.ts';
import type { Files } from '../cluster/parts.ts';
import type { Firmware } from '../cluster/site.ts';
import { grubFiles } from './linux.ts';
import { sign } from './secure-boot.ts';
import { bootFiles, machineArguments, SYSTEMD_BOOT } from './boot-files.ts';
import { fetching, hasFault, offer, REGISTRY } from './downloads.ts';
import { busyboxFiles, fromDebian } from './busybox.ts';
import { kubernetesPrograms } from '../cluster/kubernetes.ts';
import { talosProgram } from '../cluster/talos-programs.ts';

const LIBRARIES = 'usr/lib/x86_64-linux-gnu';
const LIBC = [
  'usr/lib64/ld-linux-x86-64.so.2',
  ...['libc.so.6', 'libresolv.so.2', 'libpthread.so.0', 'libdl.so.2'].map((name) => `${LIBRARIES}/${name}`),
];

/** Publishes them below `small/`, where the machine's mirrors lead. Its kube-proxy does nothing, so its pods reach no Service. */
export async function publishSmallImages(): Promise<void> {
  const base = layerOf(busyboxFiles());
  const flannel = layerOf({ ...FLANNEL_INSTALLER, 'opt/bin/flanneld': { copy: await buildReal('node-parts') } });
  const coredns = await corednsLayer();
  const ofKubernetes: Image[] = [];

  for (const version of Object.values(KUBERNETES_VERSIONS))
    ofKubernetes.push(
      image(`small/kube-proxy:v${version}`, '/usr/local/bin/kube-proxy', base),
      image(`small/siderolabs/kubelet:v${version}`, '/usr/local/bin/kubelet', base, await kubelet(version)),
    );

  publishImages(REGISTRY, [
    image('small/pause:3.10.1', '/pause', base),
    image('small/library/busybox:latest', '/usr/bin/env', base),
    ...LAB_RELEASES.map((tags) =>
      image(`small/siderolabs/flannel:${tags.flannel}`, '/opt/bin/flanneld', base, flannel),
    ),
    ...LAB_RELEASES.map((tags) => image(`small/coredns/coredns:${tags.coredns}`, '/coredns', base, coredns)),
    ...ofKubernetes,
  ]);
}

/** Talos' own installer, with the UKI of this schematic. `repository` says whether that is signed. */
export async function publishInstaller(
  repository: string,
  talos: TalosVersion,
  schematic: Schematic,
  firmware: Firmware,
): Promise<void> {
  const { id } = schematicId(schematic);
  const isSigned = repository.endsWith('-secureboot');
  const tools = layerOf({
    ...fromDebian([
      ...LIBC,
      'usr/bin/mkfs.vfat',
      'usr/bin/mcopy',
      `${LIBRARIES}/gconv/IBM850.so`,
      `${LIBRARIES}/gconv/gconv-modules.cache`,
    ]),
    ...(firmware === 'bios' && grubTools()),
    'usr/libexec/installer': { copy: await talosProgram('installer', talos) },
    'usr/install/amd64': 'folder',
  });
  const uki = `${repository}-${talos}-${id}`;
  const loader = `${repository}-loader`;
  offer(`installer-${talos}`, { link: tools.file });
  offer(uki, { link: (await bootFiles(talos, schematic, isSigned)).uki });
  if (isSigned) sign(join(SYSTEMD_BOOT, 'systemd-bootx64.efi'), join(REGISTRY, 'files', loader));
  else offer(loader, { link: join(SYSTEMD_BOOT, 'systemd-bootx64.efi') });

  // For GRUB the installer may make a command line of its own, with Talos' defaults in place of what this machine needs.
  const needed = firmware === 'bios' ? ['-selinux', ...machineArguments()] : [];
  // MachineService first asks for the help, in a container without a network.
  const script = `[ "$1" != --help ] || exit 0
${fetching(`installer-${talos}`)} | tar -x -C /
${fetching(loader)} > /usr/install/amd64/systemd-boot.efi
${hasFault('installer-fails')} || ${fetching(uki)} > /usr/install/amd64/vmlinuz.efi
exec /usr/libexec/installer "$@" ${needed.map((word) => `--extra-kernel-arg=${word}`).join(' ')}`;
  publishImages(REGISTRY, [
    image(
      `${repository}/${id}:v${talos}`,
      '/bin/installer',
      layerOf(busyboxFiles()),
      layerOf({ 'usr/bin/installer': { script } }),
    ),
  ]);
}

/** grub-install with its modules, mkfs.xfs for the partition BOOT, and the libraries of both. */
function grubTools(): Files {
  const root = grubFiles();
  const programs = ['usr/bin/grub-install', 'usr/bin/mkfs.xfs'];
  const libraries = programs.flatMap((program) => {
    const list = ['--library-path', join(root, LIBRARIES), '--list', join(root, program)];
    const found = execFileSync(join(root, LIBRARIES, 'ld-linux-x86-64.so.2'), list, { encoding: 'utf8' });
    return [...found.matchAll(/\t(lib\S+) =>/g)].map(([, name]) => `${LIBRARIES}/${name}`);
  });
  const modules = readdirSync(join(root, 'usr/lib/grub/i386-pc')).map((name) => `usr/lib/grub/i386-pc/${name}`);

  return {
    ...Object.fromEntries([...programs, ...libraries, ...modules].map((path) => [path, { copy: join(root, path) }])),
    'usr/share/xfsprogs/mkfs/lts_6.18.conf': { copy: join(root, 'usr/share/xfsprogs/mkfs/lts_6.12.conf') },
  };
}

/** A run moves one DNS pod to this machine. It reaches no Service there, so it asks cp-1's API server directly. */
async function corednsLayer(): Promise<Layer> {
  const program = { copy: await buildReal('coredns') };
  const script = `export KUBERNETES_SERVICE_HOST=${addressOf('cp-1')} KUBERNETES_SERVICE_PORT=6443
${COREDNS}`;

  return layerOf({ ...fromDebian(LIBC), coredns: { script }, 'usr/libexec/coredns': program });
}

async function kubelet(version: string): Promise<Layer> {
  const name = `kubelet-${version}`;
  offer(name, { link: join(await kubernetesPrograms(version), 'kubelet') });
  const script = `program=/var/lib/kubelet/${name}
[ -x $program ] || { ${fetching(name)} > $program; sync; chmod +x $program; }
exec $program "$@"`;
  return layerOf({ ...fromDebian(LIBC), 'usr/local/bin/kubelet': { script } });
}
