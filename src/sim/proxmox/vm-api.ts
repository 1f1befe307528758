/** The VM endpoints of the simulated Proxmox API, with the real API's errors (qemu-server API2/Qemu.pm). */
import { createHash } from 'node:crypto';
import { data, vmNotFoundReply, refusal, type ApiReply, type Parameters } from './replies.ts';
import type { ProxmoxState, Vm } from './state.ts';
import { DRIVE, ownVolumes, sizeOf, unknownOptions, propertyValue } from './vm-config.ts';

export interface Route {
  /** The name of the call in fault scripts and counts. */
  readonly name: string;
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** `:name` matches one path segment. */
  readonly path: string;
  answer(state: ProxmoxState, parameters: Parameters): ApiReply;
}

type VmCall = (state: ProxmoxState, vm: Vm, parameters: Parameters) => ApiReply;

/** Defines a route for one VM. While the VM is locked, reads succeed and all other calls are refused. */
function vmRoute(name: string, method: Route['method'], path: string, call: VmCall): Route {
  return {
    name,
    method,
    path: `/nodes/:node/qemu/:vmid${path}`,
    answer(state, { node = '', vmid = '', ...parameters }) {
      const vm = state.vm(Number(vmid));
      if (vm?.node !== node) return vmNotFoundReply(node, vmid);
      if (method !== 'GET' && vm.lock !== undefined) return refusal(500, `VM is locked (${vm.lock})`);
      const isStale = parameters['digest'] !== undefined && parameters['digest'] !== digestOf(vm);
      return isStale ? refusal(500, 'checksum mismatch (file change by other user?)') : call(state, vm, parameters);
    },
  };
}

export const VM_ROUTES: readonly Route[] = [
  { name: 'create', method: 'POST', path: '/nodes/:node/qemu', answer: create },
  { name: 'ha', method: 'POST', path: '/cluster/ha/resources', answer: addHaResource },
  { name: 'replication', method: 'GET', path: '/cluster/replication', answer: listReplication },
  { name: 'replicate', method: 'POST', path: '/cluster/replication', answer: replicate },
  vmRoute('snapshots', 'GET', '/snapshot', (_, vm) =>
    data([...Object.keys(vm.snapshots ?? {}), 'current'].map((name) => ({ name }))),
  ),
  vmRoute('snapshot', 'POST', '/snapshot', takeSnapshot),
  vmRoute('config', 'GET', '/config', config),
  vmRoute('pending', 'GET', '/pending', pending),
  vmRoute('status', 'GET', '/status/current', status),
  vmRoute('update', 'POST', '/config', update),
  vmRoute('resize', 'PUT', '/resize', resize),
  vmRoute('migrate', 'POST', '/migrate', migrate),
  vmRoute('destroy', 'DELETE', '', destroy),
  vmRoute('start', 'POST', '/status/start', (state, vm) => data(state.power(vm, 'start'))),
  vmRoute('stop', 'POST', '/status/stop', (state, vm) => data(state.power(vm, 'stop'))),
  vmRoute('shutdown', 'POST', '/status/shutdown', (state, vm) => data(state.power(vm, 'shutdown'))),
  vmRoute('reset', 'POST', '/status/reset', (state, vm) =>
    state.isRunning(vm) ? data(state.power(vm, 'reset')) : refusal(500, `VM ${vm.vmid} not running`),
  ),
];

function digestOf(vm: Vm): string {
  return createHash('sha1')
    .update(JSON.stringify([vm.config, vm.pending]))
    .digest('hex');
}

function config(_: ProxmoxState, vm: Vm, { current, snapshot }: Parameters): ApiReply {
  if (snapshot !== undefined) {
    const saved = vm.snapshots?.[snapshot];
    return saved === undefined ? refusal(500, `snapshot '${snapshot}' does not exist`) : data(saved);
  }
  const options = Object.entries({ ...vm.config, ...(current !== '1' && vm.pending) });
  return data({ ...Object.fromEntries(options.filter(([, value]) => value !== null)), digest: digestOf(vm) });
}

function pending(_: ProxmoxState, vm: Vm): ApiReply {
  return data(
    Object.keys({ ...vm.config, ...vm.pending }).map((key) => ({
      key,
      value: vm.config[key],
      ...(vm.pending[key] === null ? { delete: 1 } : { pending: vm.pending[key] }),
    })),
  );
}

function status(state: ProxmoxState, vm: Vm): ApiReply {
  const { vmid, lock, ha } = vm;
  return data({
    status: state.isRunning(vm) ? 'running' : 'stopped',
    vmid,
    lock,
    ha: { managed: Number(ha !== undefined) },
  });
}

function addHaResource(state: ProxmoxState, { sid = '' }: Parameters): ApiReply {
  const vm = state.vm(Number(sid.replace('vm:', '')));
  if (vm === undefined) return refusal(500, `unable to parse service id '${sid}'`);
  vm.ha = 'started';
  return data(null);
}

function takeSnapshot(_: ProxmoxState, vm: Vm, { snapname = '' }: Parameters): ApiReply {
  const saved = Object.entries(vm.config).filter(([key]) => !key.startsWith('unused'));
  vm.snapshots = { ...vm.snapshots, [snapname]: Object.fromEntries(saved) };
  vm.config['parent'] = snapname;
  return data(null);
}

function listReplication(state: ProxmoxState): ApiReply {
  return data(state.vms().flatMap(({ vmid, replicationJob: id }) => (id === undefined ? [] : { id, guest: vmid })));
}

function replicate(state: ProxmoxState, { id = '' }: Parameters): ApiReply {
  const [guest] = id.split('-');
  const vm = state.vm(Number(guest));
  if (vm === undefined) return refusal(500, `Guest '${guest}' does not exist.`);
  vm.replicationJob = id;
  return data(null);
}

function create(state: ProxmoxState, { node = '', ...form }: Parameters): ApiReply {
  const vmid = Number(form['vmid']);
  const existing = state.vm(vmid);
  const optionsError = invalidOptionsError(state, form);
  if (optionsError !== undefined) return optionsError;
  if (existing !== undefined)
    return refusal(500, `unable to create VM ${vmid} - VM ${vmid} already exists on node '${existing.node}'`);

  return data(state.create(node, vmid, form));
}

function update(state: ProxmoxState, vm: Vm, form: Parameters): ApiReply {
  const deleted = form['delete']?.split(',') ?? [];
  const reverted = form['revert']?.split(',') ?? [];
  const drive = deleted.find((key) => DRIVE.test(key));
  if (drive !== undefined && vm.config['protection'] === '1')
    return refusal(500, `can't remove drive '${drive}' - protection mode enabled`);

  const freed = deleted.filter((key) => key.startsWith('unused')).map((key) => propertyValue(vm.config[key]));
  const inUse = Object.values(vm.snapshots ?? {})
    .flatMap((saved) => ownVolumes(vm.vmid, saved))
    .find((volume) => freed.includes(volume));
  if (inUse !== undefined) return refusal(500, `unable to delete '${inUse}' - volume is still in use (snapshot?)`);

  return invalidOptionsError(state, form) ?? data(state.update(vm, form, { deleted, reverted }));
}

function resize(state: ProxmoxState, vm: Vm, { disk = '', size = '' }: Parameters): ApiReply {
  const from = sizeOf(vm.config[disk]);
  const to = sizeOf(`size=${size}`) ?? 0;
  if (from === undefined) return refusal(500, `disk '${disk}' does not exist`);
  return to < from ? refusal(500, 'shrinking disks is not supported') : data(state.resize(vm, disk, size));
}

function migrate(_: ProxmoxState, vm: Vm, { target = '' }: Parameters): ApiReply {
  const iso = Object.values(vm.config).find((value) => value.startsWith('local:iso/'));
  if (iso !== undefined) return refusal(500, `can't migrate local disk '${propertyValue(iso)}': local cdrom image`);
  vm.node = target;
  return data(null);
}

function destroy(state: ProxmoxState, vm: Vm, { purge }: Parameters): ApiReply {
  if (vm.config['protection'] === '1') return refusal(500, `can't remove VM ${vm.vmid} - protection mode enabled`);
  if (vm.ha !== undefined && purge !== '1')
    return refusal(500, `unable to remove VM ${vm.vmid} - used in HA resources and purge parameter not set.`);
  if (vm.replicationJob !== undefined && purge !== '1')
    return refusal(
      500,
      `There is a replication job '${vm.replicationJob}' for guest '${vm.vmid}' - Please remove that first.`,
    );

  return state.isRunning(vm) ? refusal(500, `VM ${vm.vmid} is running - destroy failed`) : data(state.destroy(vm));
}

function invalidOptionsError(state: ProxmoxState, form: Parameters): ApiReply | undefined {
  const unknown = unknownOptions(form);
  const fault = 'property is not defined in schema and the schema does not allow additional properties';
  if (unknown.length > 0)
    return refusal(400, 'Parameter verification failed.', Object.fromEntries(unknown.map((key) => [key, fault])));

  const raw = Object.keys(form).find(
    (key) => /^(hostpci|usb)\d/.test(key) && propertyValue(form[key], 'mapping') === undefined,
  );
  if (raw !== undefined) return refusal(500, `only root can set '${raw}' config for non-mapped devices`);
  if (form['startup'] !== undefined && state.definition.lacks?.includes('Sys.Modify') === true)
    return refusal(403, 'Permission check failed (/, Sys.Modify)');

  return whyNotOnNetwork(state, form) ?? whyNoImage(state, form);
}

function whyNotOnNetwork({ definition }: ProxmoxState, { net0 }: Parameters): ApiReply | undefined {
  const bridge = propertyValue(net0, 'bridge');
  const tag = propertyValue(net0, 'tag');
  if (bridge === undefined || definition.lacks?.includes('SDN.Use') !== true) return undefined;
  const path = `/sdn/zones/localnetwork/${bridge}${tag === undefined ? '' : `/${tag}`}`;
  return refusal(403, `Permission check failed (${path}, SDN.Use)`);
}

function whyNoImage(state: ProxmoxState, form: Parameters): ApiReply | undefined {
  const drives = Object.entries(form).flatMap(([key, value]) => (DRIVE.test(key) ? value : []));
  const [volume] = drives.flatMap(
    (value) => propertyValue(value, 'import-from') ?? (value.includes(':iso/') ? (propertyValue(value) ?? []) : []),
  );
  if (volume === undefined) return undefined;

  const absent = state.images.has(volume) ? undefined : refusal(500, `volume '${volume}' does not exist`);
  return storagePermissionError(state, volume.split(':')[0] ?? '') ?? absent;
}

export function storagePermissionError(
  { definition: { lacks = [] } }: ProxmoxState,
  storage: string,
): ApiReply | undefined {
  return lacks.includes('Datastore.Audit') && lacks.includes('Datastore.AllocateSpace')
    ? refusal(403, `Permission check failed (/storage/${storage}, Datastore.Audit|Datastore.AllocateSpace)`)
    : undefined;
}
