/** The free texts that nearly every cluster has, and that an import leaves readable unless they speak of a credential. */
import { mentionsSecret } from '../../base/secret-guesses.ts';
import { MACHINE_FILES, NFS_MOUNT_FILE, UDEV_RULES } from '../../talos/settings/rows/host.ts';
import { CONTAINERD_FILES } from '../../talos/settings/rows/registries.ts';
import type { PatchValue } from './patch-values.ts';

/** containerd takes a login under `auth`, as a header, or in the environment of a plugin. */
const CONTAINERD_LOGIN = /auth|header|login|username|\buser\b|\benvs?\b|bearer|\bpass|\bkey\b/i;
/** A rule can run a program, whose arguments may be anything. The usual ones only set a device up. */
const UDEV_PROGRAM =
  /(?:RUN|PROGRAM|IMPORT\{program\})(?:\{\w+\})?\s*[+:=]?=\s*"(?!(?:\/[\w/]+\/)?(?:chmod|chown|chgrp|modprobe|ethtool|hdparm|mkdir|ln) [^;&|"]*")/;

export function isHarmlessFile({ setting, keys, parents, text }: PatchValue): boolean {
  const isContent = /^contents?$/.test(keys.at(-1) ?? '');
  const file = isContent && MACHINE_FILES.has(setting) ? String(parents.at(-1)?.['path']) : '';

  if (UDEV_RULES.has(setting) || /\/udev\/rules\.d\//.test(file))
    return !mentionsSecret(text) && !UDEV_PROGRAM.test(text);
  if (NFS_MOUNT_FILE.has(setting) || file.endsWith('/nfsmount.conf')) return !mentionsSecret(text);

  const isOfContainerd = CONTAINERD_FILES.has(setting) || /\/cri\/conf\.d\/[^/]+\.part$/.test(file);
  return isOfContainerd && !mentionsSecret(text) && !CONTAINERD_LOGIN.test(text);
}
