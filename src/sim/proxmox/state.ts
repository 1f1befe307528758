/** The state of a simulated Proxmox cluster: VMs, volumes, and the tasks that change them over time. */
import { seededUuid } from '../seeded.ts';
import type { Simulation } from '../simulation.ts';
import type { ProxmoxDefinition, SimulatedIso, VmConfig } from './definition.ts';
import { diskNames, machineOfVm } from './machine-of-vm.ts';
import { copyImage, updateHardware } from './refit.ts';
import { DRIVE, isHotPlugged, ownVolumes, storedOptions, nicAttachError, propertyValue } from './vm-config.ts';

/** Task durations. All are estimates, not measurements. */
const DEFAULT_TASK_DURATIONS_MS = {
  create: 4_000,
  start: 1_500,
  download: 20_000,
  change: 500,
  shutdown: 20_000,
  ha: 10_000,
} as const;

export interface Vm {
  readonly vmid: number;
  node: string;
  /** The name of the VM's simulated machine. */
  readonly name: string;
  readonly config: Record<string, string>;
  /** Pending option changes, applied at the VM's next start. Null deletes the option. */
  readonly pending: Record<string, string | null>;
  /** The config that each snapshot has saved, by the snapshot's name. */
  snapshots?: Record<string, VmConfig>;
  /** The id of the VM's replication job, such as `301-0`. */
  replicationJob?: string;
  lock?: string;
  /** The state that HA enforces. */
  ha?: 'started' | 'stopped';
  /** True for a running guest that is not a simulated machine. */
  readonly isRunning?: boolean;
  /** The kernel names of the VM's disks, by volume. */
  disks: ReadonlyMap<string, string>;
  /** The last ISO in its drive, from which its disk was installed. */
  lastIso?: SimulatedIso;
}

interface Task {
  /** The exit status. Absent while the task runs. */
  exit?: string;
}

export class ProxmoxState {
  readonly definition: ProxmoxDefinition;
  /** ISOs and disk images, by volume. */
  readonly images = new Map<string, SimulatedIso>();
  readonly offlineHosts: Set<string> = new Set();
  readonly #simulation: Simulation;
  readonly #takesMs: Readonly<Record<keyof typeof DEFAULT_TASK_DURATIONS_MS, number>>;
  readonly #vms = new Map<number, Vm>();
  readonly #tasks = new Map<string, Task>();
  readonly #timers = new Set<() => void>();
  /** The image that a volume was copied from. */
  readonly #imports = new Map<string, SimulatedIso>();
  /** Volumes that a destroy could not delete. */
  readonly #orphanedVolumes: string[] = [];
  readonly #awaitingHa = new Set<Vm>();

  constructor(definition: ProxmoxDefinition, simulation: Simulation) {
    this.definition = definition;
    this.#simulation = simulation;
    this.#takesMs = { ...DEFAULT_TASK_DURATIONS_MS, ...definition.takesMs };

    for (const { config, ...vm } of definition.machines ?? [])
      this.#vms.set(vm.vmid, {
        ...vm,
        name: config['name'] ?? '',
        config: { ...config },
        pending: {},
        disks: new Map(),
      });

    this.#timers.add(simulation.onChange(() => this.#wakeHa()));
  }

  /** Cancels all timers, so running tasks never finish. */
  close(): void {
    for (const cancel of this.#timers) cancel();
  }

  vm(vmid: number): Vm | undefined {
    return this.#vms.get(vmid);
  }

  vms(): readonly Vm[] {
    return [...this.#vms.values()];
  }

  isRunning({ name, isRunning }: Vm): boolean {
    return isRunning ?? this.#simulation.world().machines[name]?.power === true;
  }

  /** All VM disk volumes, including those that a destroy left behind. */
  volumes(): readonly string[] {
    const owned = this.vms().flatMap(({ vmid, config, pending }) => [
      ...ownVolumes(vmid, config),
      ...ownVolumes(vmid, pending),
    ]);
    return [...owned, ...this.#orphanedVolumes];
  }

  task(upid: string): Task | undefined {
    return this.#tasks.get(upid);
  }

  /** The VM id is reserved at once, and the VM stays locked until its disks are created. */
  create(node: string, vmid: number, form: VmConfig): string {
    const uuid = seededUuid(this.#simulation.world().seed, `proxmox/${vmid}`);
    const config = { smbios1: `uuid=${uuid}`, ...this.#allocate(vmid, form) };
    const vm: Vm = { vmid, node, name: form['name'] ?? '', config, pending: {}, lock: 'create', disks: new Map() };
    this.#vms.set(vmid, vm);

    return this.#startTask(vm, 'qmcreate', this.#takesMs.create, () => {
      vm.lock = undefined;
      if (form['tags'] === undefined || this.definition.isPoolToken !== true) return 'OK';
      this.#vms.delete(vmid);
      return `unable to create VM ${vmid} - 403 Permission check failed (/vms/${vmid}, VM.Config.Options)`;
    });
  }

  update(vm: Vm, form: VmConfig, keys: Readonly<Record<'deleted' | 'reverted', readonly string[]>>): string {
    Object.assign(vm.pending, this.#allocate(vm.vmid, form));
    for (const key of keys.reverted) delete vm.pending[key];
    for (const key of keys.deleted) vm.pending[key] = null;
    const fault = this.isRunning(vm) ? nicAttachError(form, this.definition.bridges) : undefined;
    if (fault === undefined) this.#applyPending(vm);

    return this.#startTask(vm, 'qmconfig', this.#takesMs.change, () =>
      fault === undefined ? 'OK' : `hotplug problem - ${fault}`,
    );
  }

  /** The host dies. Its VMs under HA start on another host, and the others stay off. */
  failHost(host: string): void {
    this.offlineHosts.add(host);
    const survivor = this.definition.nodes.find((name) => !this.offlineHosts.has(name)) ?? host;
    for (const vm of this.vms().filter(({ node }) => node === host)) {
      if (vm.ha !== undefined) vm.node = survivor;
      if (this.#simulation.names.includes(vm.name)) this.#simulation.power(vm.name, 'off');
    }
  }

  resize(vm: Vm, disk: string, size: string): string {
    return this.#startTask(vm, 'resize', this.#takesMs.change, () => {
      vm.config[disk] = (vm.config[disk] ?? '').replace(/size=\w+/, `size=${size}`);
      this.#updateHardware(vm);
      return 'OK';
    });
  }

  destroy(vm: Vm): string {
    vm.lock = 'destroyed';
    return this.#startTask(vm, 'qmdestroy', this.#takesMs.change, () => {
      const stuck = ownVolumes(vm.vmid, vm.config).filter((volume) => this.definition.stuckVolumes?.includes(volume));
      this.#orphanedVolumes.push(...stuck);
      for (const key of Object.keys(vm.config).filter((name) => DRIVE.test(name))) delete vm.config[key];
      this.#updateHardware(vm);
      this.#vms.delete(vm.vmid);
      return stuck.length === 0 ? 'OK' : `WARNINGS: ${stuck.length}`;
    });
  }

  power(vm: Vm, action: 'start' | 'stop' | 'shutdown' | 'reset'): string {
    if (vm.ha !== undefined && action !== 'reset') {
      vm.ha = action === 'start' ? 'started' : 'stopped';
      this.#wakeHa();
      return this.#startTask(vm, action === 'start' ? 'hastart' : 'hastop', this.#takesMs.change, () => 'OK');
    }
    return this.#startTask(vm, `qm${action}`, this.#takesMs[action === 'shutdown' ? action : 'start'], () => {
      if (action === 'start') return this.#start(vm);
      if (this.isRunning(vm)) this.#simulation.power(vm.name, 'off');
      if (action === 'reset') this.#simulation.power(vm.name, 'on');
      return 'OK';
    });
  }

  download(node: string, volume: string, url: string): string {
    const fileName = volume.split('/').at(-1) ?? '';
    return this.#startTask({ node, vmid: fileName }, 'download', this.#takesMs.download, () => {
      const image = this.definition.isoAt(url);
      if (image === undefined) return 'download failed: exit code 8';
      if (this.images.has(volume)) return `refusing to override existing file '${fileName}'`;
      this.images.set(volume, image);
      return 'OK';
    });
  }

  #allocate(vmid: number, form: VmConfig): VmConfig {
    const stored = storedOptions(vmid, form, this.volumes());
    for (const [key, value] of Object.entries(stored).filter(([name]) => DRIVE.test(name))) {
      const image = this.images.get(propertyValue(form[key], 'import-from') ?? '');
      if (image !== undefined) this.#imports.set(propertyValue(value) ?? '', image);
      else if (value !== form[key]) this.#imports.delete(propertyValue(value) ?? '');
    }

    return stored;
  }

  /** A detached volume that the VM owns becomes `unusedN`. Deleting that key deletes the volume. */
  #applyPending(vm: Vm): void {
    const { config, pending } = vm;
    for (const [key, value] of Object.entries(pending)) {
      const old = config[key];
      if (this.isRunning(vm) && value !== (old ?? null) && !isHotPlugged(key, old, value)) continue;

      delete pending[key];
      if (value === null) delete config[key];
      else config[key] = value;
      const [volume] = ownVolumes(vm.vmid, { [key]: old ?? null });
      if (volume === undefined || key.startsWith('unused') || volume === propertyValue(value ?? '')) continue;

      let index = 0;
      while (`unused${index}` in config) index += 1;
      config[`unused${index}`] = volume;
    }

    this.#updateHardware(vm);
  }

  #start(vm: Vm): string {
    if (this.isRunning(vm)) return `VM ${vm.vmid} already running`;

    this.#applyPending(vm);
    const { mappings = [], memoryBytes = Infinity } = this.definition;
    const used = Object.entries(vm.config).flatMap(([key, value]) =>
      key.startsWith('hostpci') ? (propertyValue(value, 'mapping') ?? []) : [],
    );
    const absent = used.find((name) => !mappings.some(({ id, nodes }) => id === name && nodes.includes(vm.node)));
    if (absent !== undefined) return `PCI device mapping not found for '${absent}'`;

    const cardFault = nicAttachError(vm.config, this.definition.bridges);
    if (cardFault !== undefined) return cardFault;
    if (Number(vm.config['memory']) * 2 ** 20 > memoryBytes) return 'start failed: QEMU exited with code 1';

    this.#updateHardware(vm, true);
    this.#simulation.power(vm.name, 'on');
    return 'OK';
  }

  /** Updates the simulated machine's hardware. The machine is created at the VM's first start. */
  #updateHardware(vm: Vm, isStarting = false): void {
    const isThere = this.#simulation.names.includes(vm.name);
    if (!isThere && !isStarting) return;

    const before = vm.disks;
    const names = diskNames(vm.config, vm.disks);
    vm.disks = names;
    const [copy] = [...names].flatMap(([volume, name]) => (this.#imports.has(volume) ? { volume, name } : []));
    const imported = this.#imports.get(copy?.volume ?? '');
    const drives = Object.values(vm.config).filter((value) => value.includes('media=cdrom'));
    const [iso] = drives.flatMap((drive) => this.images.get(propertyValue(drive) ?? '') ?? []);
    if (iso !== undefined) vm.lastIso = iso;
    const context = { ...this.definition, iso, installed: imported ?? vm.lastIso, names };
    const definition = { ...machineOfVm(vm.config, context), name: vm.name };
    if (!isThere) this.#simulation.add(definition);
    const gone = [...before].flatMap(([volume, name]) => (names.has(volume) ? [] : name));
    this.#simulation.act(vm.name, (turn) => {
      updateHardware(turn, definition, gone);
      if (copy !== undefined && imported?.boots !== undefined && !before.has(copy.volume))
        copyImage(turn, copy.name, imported.boots);
    });
  }

  #wakeHa(): void {
    const isWrong = (vm: Vm): boolean => vm.ha !== undefined && (vm.ha === 'started') !== this.isRunning(vm);
    for (const vm of this.vms().filter((one) => isWrong(one) && !this.#awaitingHa.has(one))) {
      this.#awaitingHa.add(vm);
      this.#after(this.#takesMs.ha, () => {
        if (isWrong(vm) && vm.ha === 'started') this.#start(vm);
        else if (isWrong(vm)) this.#simulation.power(vm.name, 'off');
        this.#awaitingHa.delete(vm);
      });
    }
  }

  /** Starts a task and returns its id, `UPID:node:pid:pstart:starttime:type:id:user:` (PVE/UPID.pm). */
  #startTask(
    { node, vmid }: { node: string; vmid: number | string },
    type: string,
    takesMs: number,
    end: () => string,
  ): string {
    const hex = (value: number): string => Math.floor(value).toString(16).toUpperCase().padStart(8, '0');
    const now = this.#simulation.clock.now();
    const upid = `UPID:${node}:${hex(this.#tasks.size + 1)}:${hex(0)}:${hex(now / 1000)}:${type}:${vmid}:ichor@pve!cli:`;
    const task: Task = {};
    this.#tasks.set(upid, task);
    this.#after(takesMs, () => {
      task.exit = end();
    });

    return upid;
  }

  #after(ms: number, work: () => void): void {
    const cancel = this.#simulation.clock.setTimer(ms, () => {
      this.#timers.delete(cancel);
      work();
    });
    this.#timers.add(cancel);
  }
}
