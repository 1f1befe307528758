/** Checks up front that the token has every privilege needed to create a VM, since Proxmox reports only one missing privilege at a time. */
import { IchorError, messageOf } from '../../base/errors.ts';
import type { CardSettings, VirtualMachine } from '../../spec/virtual-machine.ts';
import type { ProxmoxSession } from './port.ts';
import { cardsOf } from './cards.ts';
import { mappingsOf } from './devices.ts';
import { DEFAULTS } from './vm-options.ts';

export interface RightsRequest {
  readonly vm: VirtualMachine;
  readonly vmid: number;
  readonly host: string;
  /** If absent, the privileges for creating the VM are checked. */
  readonly purpose?: 'delete';
}

const VM_PRIVILEGES = [
  'VM.Allocate',
  'VM.Audit',
  'VM.PowerMgmt',
  'VM.Config.CDROM',
  'VM.Config.CPU',
  'VM.Config.Disk',
  'VM.Config.HWType',
  'VM.Config.Memory',
  'VM.Config.Network',
  'VM.Config.Options',
];

export async function checkRights(
  session: ProxmoxSession,
  request: RightsRequest,
  report: (message: string) => void,
  signal: AbortSignal,
): Promise<void> {
  let missing: readonly string[];
  try {
    missing = await missingRights(session, request, signal);
  } catch (reason) {
    signal.throwIfAborted();
    // Not fatal: each later call reports its own missing privilege.
    report(`the token's privileges could not be read (${messageOf(reason)}); skipping this check`);
    return;
  }

  if (missing.length === 0) return;

  throw new IchorError('permission-denied', `Proxmox: the token lacks ${missing.join(', ')}`, {
    hint: 'Grant these privileges to the user, and also to the token if it has privilege separation: docs/guide/proxmox.md has the commands.',
  });
}

async function missingRights(
  session: ProxmoxSession,
  { vm, vmid, host, purpose }: RightsRequest,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (purpose === 'delete')
    return missingPathPrivileges(session, [{ path: `/vms/${vmid}`, rights: ['VM.Allocate', 'VM.PowerMgmt'] }], signal);

  const disks = new Set([vm.storage ?? DEFAULTS.storage, ...(vm.disks ?? []).flatMap(({ storage }) => storage ?? [])]);
  const isoStorage = `/storage/${vm.isoStorage ?? DEFAULTS.isoStorage}`;
  const needed = [
    // Permissions on a pool apply to the VMs created in it.
    { path: vm.pool === undefined ? `/vms/${vmid}` : `/pool/${vm.pool}`, rights: VM_PRIVILEGES },
    ...[...disks].map((name) => ({ path: `/storage/${name}`, rights: ['Datastore.AllocateSpace'] })),
    { path: isoStorage, rights: ['Datastore.AllocateTemplate'] },
    ...mappingsOf(vm).map(({ kind, id }) => ({ path: `/mapping/${kind}/${id}`, rights: ['Mapping.Use'] })),
    // Proxmox treats a VM's `startup` order as a host setting, so setting it requires Sys.Modify.
    ...(vm.startup === undefined ? [] : [{ path: '/', rights: ['Sys.Modify'] }]),
  ];
  const lacks = await Promise.all([
    missingPathPrivileges(session, needed, signal),
    missingStorageReadPrivileges(session, isoStorage, signal),
    ...cardsOf(vm).map((card) => missingBridgePrivileges(session, card, signal)),
    missingDownloadPrivileges(session, host, signal),
  ]);

  return lacks.flat();
}

async function missingPathPrivileges(
  session: ProxmoxSession,
  needed: readonly { readonly path: string; readonly rights: readonly string[] }[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const lacks = await Promise.all(
    needed.map(async ({ path, rights }) => {
      const grantedPrivileges = await session.rights(path, { signal });
      const lacking = rights.filter((right) => !grantedPrivileges.includes(right));
      return lacking.length === 0 ? [] : [`${lacking.join(', ')} on ${path}`];
    }),
  );
  return lacks.flat();
}

/** Checks the privilege to list images and attach one to a VM. */
async function missingStorageReadPrivileges(
  session: ProxmoxSession,
  path: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const grantedPrivileges = await session.rights(path, { signal });
  return grantedPrivileges.includes('Datastore.Audit') || grantedPrivileges.includes('Datastore.AllocateSpace')
    ? []
    : [`Datastore.Audit on ${path}`];
}

/** Since Proxmox VE 8.0, a bridge requires SDN.Use. Bridges outside the local zone have other permission paths, and are not checked. */
async function missingBridgePrivileges(
  session: ProxmoxSession,
  { bridge = DEFAULTS.bridge, vlan }: CardSettings,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (!bridge.startsWith('vmbr') || (await session.version({ signal })).major < 8) return [];
  const path = `/sdn/zones/localnetwork/${bridge}${vlan === undefined || vlan === 0 ? '' : `/${vlan}`}`;
  return (await session.rights(path, { signal })).includes('SDN.Use') ? [] : [`SDN.Use on ${path}`];
}

/** Before Proxmox VE 8.2, a download required Sys.Modify and Sys.Audit on `/`. */
async function missingDownloadPrivileges(
  session: ProxmoxSession,
  host: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const path = `/nodes/${host}`;
  const [ofHost, ofAll] = await Promise.all([session.rights(path, { signal }), session.rights('/', { signal })]);
  const canDownload =
    ofHost.includes('Sys.AccessNetwork') || (ofAll.includes('Sys.Modify') && ofAll.includes('Sys.Audit'));
  return canDownload ? [] : [`Sys.AccessNetwork on ${path}`];
}
