/**
 * Explains terms from other systems (package managers, cloud-init, Proxmox network settings) and their Talos equivalents. A user who writes
 * such a key gets the explanation instead of a spelling suggestion.
 */
import { findExtension } from './extensions/extensions.ts';

export interface ForeignTerm {
  readonly text: string;
  readonly source: string;
}

const ARCHITECTURE = 'https://docs.siderolabs.com/talos/latest/learn-more/architecture';
const NOCLOUD = 'https://docs.siderolabs.com/talos/latest/platform-specific-installations/cloud-platforms/nocloud';

const PACKAGES: ForeignTerm = {
  text: 'Talos’s root file system is read-only and there is no package manager. Additional host software comes as system extensions in the image (`image: {extensions: […]}`, `hardware:` or `features:`; `ichor explain extensions` lists them) and changes only with an upgrade. Everything else runs as a pod.',
  source: ARCHITECTURE,
};

const SHELL: ForeignTerm = {
  text: 'There is no shell on a Talos node, and nothing runs commands there: instead of a command, use machine configuration (`patches:`), an extension with its service, or a privileged pod.',
  source: ARCHITECTURE,
};

/** The common claim that Talos ignores cloud-init holds for the metal image, but not for nocloud. */
const CLOUD_INIT: ForeignTerm = {
  text: 'Talos does not run cloud-init. Whether it reads a cloud-init drive depends on the image: the metal image ignores it (ipconfig0, cicustom), the nocloud image reads network and machine configuration from it. With Ichor you set the address under `address:`, and the machine gets its configuration over Talos’s own API.',
  source: NOCLOUD,
};

const USERS: ForeignTerm = {
  text: 'There are no users and no SSH on a Talos node: access is by client certificates, which `ichor talosconfig` creates.',
  source: ARCHITECTURE,
};

const QEMU_ARGUMENTS: ForeignTerm = {
  text: 'Proxmox lets only root@pam with a password set a VM’s `args`; API tokens cannot. Kernel arguments go into the image: `image: {kernelArgs: […]}`.',
  source: 'https://github.com/proxmox/qemu-server/blob/master/src/PVE/API2/Qemu.pm',
};

/** Explains an unsupported key under `proxmox`. */
export function explainOnProxmox(word: string): ForeignTerm | undefined {
  return word === 'args' ? QEMU_ARGUMENTS : undefined;
}

const FOREIGN_TERMS: Readonly<Record<string, ForeignTerm>> = {
  packages: PACKAGES,
  package: PACKAGES,
  apt: PACKAGES,
  dnf: PACKAGES,
  yum: PACKAGES,
  apk: PACKAGES,
  install_packages: PACKAGES,
  package_update: PACKAGES,
  package_upgrade: PACKAGES,
  runcmd: SHELL,
  bootcmd: SHELL,
  commands: SHELL,
  scripts: SHELL,
  script: SHELL,
  'cloud-init': CLOUD_INIT,
  cloudinit: CLOUD_INIT,
  cloudInit: CLOUD_INIT,
  'cloud-config': CLOUD_INIT,
  userdata: CLOUD_INIT,
  userData: CLOUD_INIT,
  user_data: CLOUD_INIT,
  'user-data': CLOUD_INIT,
  ipconfig0: CLOUD_INIT,
  ipconfig: CLOUD_INIT,
  cicustom: CLOUD_INIT,
  ciuser: USERS,
  cipassword: USERS,
  sshkeys: USERS,
  ssh_authorized_keys: USERS,
  users: USERS,
};

/** Maps distribution packages to the equivalent Talos extension. */
const PACKAGE_EXTENSIONS: Readonly<Record<string, string>> = {
  'open-iscsi': 'iscsi-tools',
  'iscsi-initiator-utils': 'iscsi-tools',
  'nfs-common': 'nfs-utils',
  'nfs-kernel-server': 'nfsd',
  'qemu-guest-agent': 'qemu-guest-agent',
  'open-vm-tools': 'vmtoolsd-guest-agent',
  tailscale: 'tailscale',
  'nvidia-driver': 'nvidia-open-gpu-kernel-modules-production',
  'nvidia-container-toolkit': 'nvidia-container-toolkit-production',
  'intel-microcode': 'intel-ucode',
  'amd64-microcode': 'amd-ucode',
  'firmware-realtek': 'realtek-firmware',
  zfsutils: 'zfs',
  'zfsutils-linux': 'zfs',
  'drbd-utils': 'drbd',
  'multipath-tools': 'multipath-tools',
  lldpd: 'lldpd',
  'nut-client': 'nut-client',
  bird2: 'bird2',
  'nvme-cli': 'nvme-cli',
  'util-linux': 'util-linux-tools',
  'btrfs-progs': 'btrfs',
  'wireguard-tools': '',
  'linux-modules-extra': '',
};

/** Explains a term from another system. Undefined if the term is unknown, or if Talos uses the same name. */
export function explainForeignTerm(word: string): ForeignTerm | undefined {
  const known = Object.hasOwn(FOREIGN_TERMS, word) ? FOREIGN_TERMS[word] : undefined;
  if (known !== undefined) return known;

  const extension = Object.hasOwn(PACKAGE_EXTENSIONS, word) ? PACKAGE_EXTENSIONS[word] : undefined;
  if (extension === undefined || extension === word) return undefined;

  const answer =
    extension === '' ? 'built into the kernel, so there is nothing to install' : `the extension ${extension}`;

  return {
    text: `${word} is a package on other distributions; on Talos it is ${answer}. ${PACKAGES.text}`,
    source: PACKAGES.source,
  };
}

/** The extensions that replace the packages, for a user who wrote a list of them. */
export function extensionsForPackages(packages: readonly string[], talos: string): readonly string[] {
  const names = packages.map((name) => PACKAGE_EXTENSIONS[name] ?? name);
  return [...new Set(names)].filter((name) => findExtension(name, talos).kind === 'exact');
}
