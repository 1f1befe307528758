/** Access control: the roles for each method, and the rules in maintenance mode (recordings 02, 06, 07 in test/fixtures/talos-wire). */
import { hasLifecycleService, maintenanceIsFullApi } from '../versions.ts';
import { refuse, type Refusal } from '../machine/refusal.ts';
import type { RunningView } from '../machine/resources/resource.ts';
import { effectiveRoles, type Caller } from './caller.ts';

const ADMIN = ['os:admin'];
const OPERATOR = ['os:admin', 'os:operator'];
const READER = ['os:admin', 'os:operator', 'os:reader'];
const BACKUP = ['os:etcd:backup'];

/** The roles that each method requires. Methods not listed here are open to readers. */
const ROLES_BY_METHOD: Readonly<Record<string, readonly string[]>> = {
  ApplyConfiguration: ADMIN,
  Bootstrap: ADMIN,
  Copy: ADMIN,
  Read: ADMIN,
  Kubeconfig: ADMIN,
  GenerateClientConfiguration: ADMIN,
  EtcdForfeitLeadership: ADMIN,
  EtcdLeaveCluster: ADMIN,
  EtcdRecover: ADMIN,
  EtcdRemoveMemberByID: ADMIN,
  EtcdDowngradeValidate: ADMIN,
  EtcdDowngradeEnable: ADMIN,
  EtcdDowngradeCancel: ADMIN,
  Reset: ADMIN,
  Rollback: ADMIN,
  Upgrade: ADMIN,
  'LifecycleService/Install': ADMIN,
  'LifecycleService/Upgrade': ADMIN,
  Import: ADMIN,
  Remove: ADMIN,
  BlockDeviceWipe: ADMIN,
  Reboot: OPERATOR,
  Shutdown: OPERATOR,
  Restart: OPERATOR,
  ServiceStart: OPERATOR,
  ServiceStop: OPERATOR,
  ServiceRestart: OPERATOR,
  EtcdAlarmDisarm: OPERATOR,
  EtcdDefragment: OPERATOR,
  ImagePull: OPERATOR,
  Pull: OPERATOR,
  EtcdSnapshot: [...OPERATOR, ...BACKUP],
  EtcdMemberList: [...READER, ...BACKUP],
  EtcdStatus: [...READER, ...BACKUP],
  EtcdAlarmList: [...READER, ...BACKUP],
  Verify: [...READER, 'os:image:verifier'],
  MetaWrite: [...ADMIN, 'os:meta:writer'],
  MetaDelete: [...ADMIN, 'os:meta:writer'],
};

/** Admin methods that any client may call on a node in maintenance mode. */
const OPEN_IN_MAINTENANCE = ['ApplyConfiguration', 'BlockDeviceWipe'];

/** The methods of the small API server that Talos 1.11 and 1.12 run in maintenance mode. */
const LEGACY_MAINTENANCE_METHODS: Readonly<Record<string, readonly string[]>> = {
  'machine.MachineService': ['ApplyConfiguration', 'GenerateConfiguration'],
  'cosi.resource.State': ['Get', 'List', 'Watch', 'Create', 'Update', 'Destroy'],
  'storage.StorageService': ['Disks', 'BlockDeviceWipe'],
};
const LEGACY_MAINTENANCE_ADMIN_METHODS = ['Version', 'Upgrade', 'Reset', 'MetaWrite', 'MetaDelete'];

const NEWER_SERVICES = ['machine.LifecycleService', 'machine.ImageService', 'machine.DebugService'];

export interface MethodName {
  readonly service: string;
  readonly method: string;
}

/** Returns a refusal if the caller may not invoke the method. */
export function checkAccess(view: RunningView, caller: Caller, name: MethodName): Refusal | undefined {
  const { version, api } = view.run;
  if (!hasLifecycleService(version) && NEWER_SERVICES.includes(name.service))
    return refuse('Unimplemented', `unknown service ${name.service}`);
  if (api.kind === 'maintenance') return checkMaintenance(view, name);

  const roles = effectiveRoles(caller, version);
  const allowed =
    ROLES_BY_METHOD[`${name.service.replace('machine.', '')}/${name.method}`] ?? ROLES_BY_METHOD[name.method] ?? READER;
  return roles.some((role) => allowed.includes(role)) ? undefined : refuse('PermissionDenied', 'not authorized');
}

export function isAdmin(view: RunningView, caller: Caller): boolean {
  return view.run.api.kind === 'secure' && effectiveRoles(caller, view.run.version).includes('os:admin');
}

function checkMaintenance({ run: { version } }: RunningView, { service, method }: MethodName): Refusal | undefined {
  if (maintenanceIsFullApi(version)) {
    const allowed =
      ROLES_BY_METHOD[`${service.replace('machine.', '')}/${method}`] ?? ROLES_BY_METHOD[method] ?? READER;
    const isOpen = OPEN_IN_MAINTENANCE.includes(method) || allowed.includes('os:reader') || method === 'Verify';
    return isOpen ? undefined : refuse('PermissionDenied', 'not authorized');
  }

  if (LEGACY_MAINTENANCE_METHODS[service] === undefined) return refuse('Unimplemented', `unknown service ${service}`);
  if (LEGACY_MAINTENANCE_METHODS[service].includes(method)) return undefined;
  if (method === 'GenerateClientConfiguration')
    return refuse('Unimplemented', "client configuration (talosconfig) can't be generated in the maintenance mode");

  return refuse(
    'Unimplemented',
    LEGACY_MAINTENANCE_ADMIN_METHODS.includes(method)
      ? 'API is not implemented in maintenance mode'
      : `method ${method} not implemented`,
  );
}
