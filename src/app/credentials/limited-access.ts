/** Checks who a credential with less than the admin's rights is for, and names its context. Pure. */
import { IchorError } from '../../base/errors.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { KubeconfigOptions } from '../../secrets/kubeconfig.ts';
import type { Cluster } from '../../spec/model.ts';
import { ROLES_SINCE_1_13, TALOS_ROLES } from '../../talos/validate/rules/kubernetes.ts';
import { isNewerThanCatalogue } from '../../catalog/versions.ts';

/** The roles with their prefix, and the context's name. Only the admin's context is named like the cluster. */
export function talosAccess(
  { name, talos }: Cluster,
  written: readonly string[] = ['os:admin'],
): { readonly roles: readonly string[]; readonly context: string } {
  const known = [...TALOS_ROLES, ...(isAtLeastMinor(talos, '1.13') ? ROLES_SINCE_1_13 : [])];
  const names = [...new Set(written.map((role) => role.replace(/^os:/, '')))].toSorted();
  const roles = names.map((role) => `os:${role}`);
  const unknown = roles.find((role) => !known.includes(role));

  // A later Talos may have roles that this Ichor does not know.
  if (unknown !== undefined && !isNewerThanCatalogue(talos))
    throw new IchorError('invalid-input', `Talos ${talos} has no role "${unknown}"`, {
      hint: `Its roles: ${known.join(', ')}.`,
    });

  const user = names.join('+').replaceAll(':', '-');
  return { roles, context: user === 'admin' ? name : `${user}@${name}` };
}

/** Undefined for the admin. */
export function kubernetesSubject(
  written: readonly string[] | undefined,
  named: string | undefined,
): KubeconfigOptions['subject'] {
  if (written === undefined && named === undefined) return undefined;

  const groups = [...new Set(written)].toSorted();
  // Without its colons, a group's name cannot turn into that of a built-in user.
  const user = named ?? groups.join('+').replaceAll(':', '-');
  if ([user, ...groups].some((name) => name.trim() === ''))
    throw new IchorError('invalid-input', '--group or --user has an empty name', {
      hint: "Specify the group or user. For the admin's rights, leave both flags out.",
    });

  if (user === 'admin')
    throw new IchorError('invalid-input', 'a user named "admin" would replace the context of the admin', {
      hint: 'Choose another name with --user.',
    });

  return { user, groups };
}
