/** Implements `ProxmoxSession` on any transport, so that HTTPS and the simulator share paths, deadlines, response schemas and errors. */
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { withDeadline, type Clock } from '../../base/system.ts';
import { socketKey } from '../../base/world.ts';
import {
  errorOfReply,
  isVmMissing,
  isVmIdTaken,
  proxmoxErrorFrom,
  replyErrorText,
  type ProxmoxCall,
} from './errors.ts';
import type { ProxmoxCallOptions, ProxmoxConnector, ProxmoxSession, ProxmoxTarget, TaskState } from './port.ts';
import type { OpenTransport, ProxmoxReply, ProxmoxRequest, ProxmoxTransport } from './transport.ts';

const DEFAULT_TIMEOUT_MS = 30_000;
/** The host asks the factory, which may have to build the image first. */
const URL_TIMEOUT_MS = 3 * 60_000;

export function createProxmoxConnector(clock: Clock, open: OpenTransport): ProxmoxConnector {
  return { connect: (target, token) => createSession(new Caller(clock, target, open(target, token))) };
}

const vmOptions = z.record(z.string(), z.union([z.string(), z.number()]));
/** Each privilege's value is its propagate flag. */
const permissions = z.record(z.string(), z.record(z.string(), z.unknown()));
const upid = z.string().startsWith('UPID:');
const resources = z.array(
  z.object({ type: z.string().optional(), vmid: z.coerce.number().optional(), node: z.string().optional() }),
);
const status = z.object({
  status: z.string(),
  lock: z.string().optional(),
  ha: z.object({ managed: z.coerce.number().default(0) }).optional(),
});
/** Proxmox omits flags that are false. */
const storages = z.array(
  z.object({ storage: z.string(), content: z.string().default(''), active: z.coerce.number().default(0) }),
);
const volumes = z.array(z.object({ volid: z.string(), size: z.coerce.number() }));
const version = z.object({ version: z.string() });
const metadata = z.object({ size: z.coerce.number() });
const task = z.object({ status: z.string(), exitstatus: z.string().optional() });

const loads = z.array(
  z.object({
    type: z.string(),
    node: z.string().optional(),
    vmid: z.coerce.number().default(0),
    status: z.string().optional(),
    maxmem: z.coerce.number().default(0),
  }),
);
const faults = z.array(z.object({ message: z.string() })).default([]);
/** A PCI mapping has `checks`, a USB mapping `errors`. */
const mappings = z.array(z.object({ id: z.string(), checks: faults, errors: faults }));
const interfaces = z.array(z.object({ iface: z.string(), mtu: z.coerce.number().optional() }));
const snapshots = z.array(z.object({ name: z.string() }));
const replicationJobs = z.array(z.object({ id: z.string(), guest: z.coerce.number() }));
const pendingRows = z.array(
  z.object({
    key: z.string(),
    pending: z.union([z.string(), z.number()]).optional(),
    delete: z.coerce.number().default(0),
  }),
);

function createSession(caller: Caller): ProxmoxSession {
  return { ...clusterCalls(caller), ...machineCalls(caller), ...mutatingCalls(caller), ...storageCalls(caller) };
}

type Calls<Name extends keyof ProxmoxSession> = Pick<ProxmoxSession, Name>;

function clusterCalls(
  caller: Caller,
): Calls<'rights' | 'version' | 'load' | 'mappings' | 'interfaceMtus' | 'isFree' | 'hostOf' | 'machines' | 'task'> {
  return {
    async rights(path, options) {
      const found = await caller.get(`/access/permissions?path=${encodeURIComponent(path)}`, permissions, options);
      return Object.keys(found[path] ?? {});
    },
    async version(options) {
      const [major = 0, minor = 0] = (await caller.get('/version', version, options)).version.split(/[.-]/).map(Number);
      return { major, minor };
    },
    async load(host, options) {
      const rows = (await caller.get('/cluster/resources', loads, options)).filter(({ node }) => node === host);
      const memoryBytes = rows.find(({ type }) => type === 'node')?.maxmem ?? 0;
      const running = rows.filter((row) => ['qemu', 'lxc'].includes(row.type) && row.status === 'running');
      const guests = running.map(({ vmid, maxmem }) => ({ vmid, memoryBytes: maxmem }));
      return memoryBytes === 0 ? undefined : { memoryBytes, guests };
    },
    async mappings(kind, host, options) {
      const found = await caller.get(`/cluster/mapping/${kind}?check-node=${encodeSegment(host)}`, mappings, options);
      return found.map(({ id, checks, errors }) => ({
        id,
        faults: [...checks, ...errors].map(({ message }) => message.trim()),
      }));
    },
    async interfaceMtus(host, options) {
      const rows = await caller.get(`/nodes/${encodeSegment(host)}/network`, interfaces, options);
      // A bridge without a configured MTU inherits the MTU of its ports.
      const usual = rows.every(({ mtu }) => mtu === undefined) ? 1500 : undefined;
      return new Map(rows.flatMap(({ iface, mtu = usual }) => (mtu === undefined ? [] : [[iface, mtu] as const])));
    },
    async isFree(vmid, options) {
      const path = `/cluster/nextid?vmid=${vmid}`;
      const reply = await caller.send({ method: 'GET', path }, options);
      if (isVmIdTaken(reply)) return false;
      caller.read(reply, { method: 'GET', path }, z.unknown());
      return true;
    },
    async hostOf(vmid, options) {
      const found = await caller.get('/cluster/resources?type=vm', resources, options);
      return found.find((row) => row.vmid === vmid)?.node;
    },
    async machines(options) {
      const found = await caller.get('/cluster/resources?type=vm', resources, options);
      return found.flatMap(({ type, vmid, node }) =>
        type === 'qemu' && vmid !== undefined && node !== undefined ? [{ vmid, host: node }] : [],
      );
    },
    async task(id, options) {
      // The path must name the task's host, which is the second field of `UPID:atlas:…`.
      const host = id.split(':')[1] ?? '';
      return toTaskState(
        await caller.get(`/nodes/${encodeSegment(host)}/tasks/${encodeSegment(id)}/status`, task, options),
      );
    },
  };
}

function vm(host: string, vmid: number): string {
  return `/nodes/${encodeSegment(host)}/qemu/${vmid}`;
}

function machineCalls(
  caller: Caller,
): Calls<'config' | 'snapshots' | 'replicationJobs' | 'pending' | 'status' | 'create'> {
  return {
    async config(host, vmid, options) {
      // Without `current` Proxmox merges the pending values in, and a change that is not in effect looks done.
      const request: ProxmoxRequest = { method: 'GET', path: `${vm(host, vmid)}/config?current=1` };
      const reply = await caller.send(request, options);
      return isVmMissing(reply) ? undefined : caller.read(reply, request, vmOptions);
    },
    async snapshots(host, vmid, options) {
      const saved = new Map<string, z.output<typeof vmOptions>>();
      for (const { name } of await caller.get(`${vm(host, vmid)}/snapshot`, snapshots, options))
        // The list includes the present state under this reserved name.
        if (name !== 'current')
          saved.set(
            name,
            await caller.get(`${vm(host, vmid)}/config?snapshot=${encodeSegment(name)}`, vmOptions, options),
          );

      return saved;
    },
    async replicationJobs(vmid, options) {
      const request: ProxmoxRequest = { method: 'GET', path: '/cluster/replication' };
      const reply = await caller.send(request, options);
      // Some versions deny access to the whole list if any job belongs to a guest that the token may not see.
      if (reply.status === 403) return [];
      return caller.read(reply, request, replicationJobs).flatMap(({ id, guest }) => (guest === vmid ? id : []));
    },
    async pending(host, vmid, options) {
      const rows = await caller.get(`${vm(host, vmid)}/pending`, pendingRows, options);
      const waiting = rows.filter((row) => row.pending !== undefined || row.delete > 0);
      return Object.fromEntries(waiting.map((row) => [row.key, row.delete > 0 ? null : String(row.pending)]));
    },
    async status(host, vmid, options) {
      const { status: state, lock, ha } = await caller.get(`${vm(host, vmid)}/status/current`, status, options);
      return {
        isRunning: state === 'running',
        lock,
        isHaManaged: ha?.managed === 1 ? true : undefined,
      };
    },
    async create(host, vmid, wanted, options) {
      const request = post(`/nodes/${encodeSegment(host)}/qemu`, { vmid, ...wanted });
      const reply = await caller.send(request, options);
      if (isVmIdTaken(reply)) return { kind: 'taken', why: replyErrorText(reply) };
      return { kind: 'begun', task: caller.read(reply, request, upid) };
    },
  };
}

function mutatingCalls(caller: Caller): Calls<'start' | 'stop' | 'shutdown' | 'reset' | 'update' | 'grow' | 'destroy'> {
  const ask = async <T>(request: ProxmoxRequest, shape: z.ZodType<T>, options?: ProxmoxCallOptions): Promise<T> =>
    caller.read(await caller.send(request, options), request, shape);
  return {
    start: (host, vmid, options) => caller.post(`${vm(host, vmid)}/status/start`, {}, upid, options),
    stop: (host, vmid, options) => caller.post(`${vm(host, vmid)}/status/stop`, {}, upid, options),
    shutdown: (host, vmid, timeout, options) =>
      caller.post(`${vm(host, vmid)}/status/shutdown`, { timeout }, upid, options),
    reset: (host, vmid, options) => caller.post(`${vm(host, vmid)}/status/reset`, {}, upid, options),
    async update(host, vmid, { digest, set, delete: deleted = [], revert = [] }, options) {
      const form = {
        ...set,
        ...(deleted.length > 0 && { delete: deleted.join(',') }),
        ...(revert.length > 0 && { revert: revert.join(',') }),
        digest,
      };
      return (await caller.post(`${vm(host, vmid)}/config`, form, upid.nullable(), options)) ?? undefined;
    },
    async grow(host, vmid, { digest, disk, gibibytes }, options) {
      const request = post(`${vm(host, vmid)}/resize`, { disk, size: `${gibibytes}G`, digest });
      return (await ask({ ...request, method: 'PUT' }, upid.nullable(), options)) ?? undefined;
    },
    // Never pass `purge`, which ends backup jobs, or `destroy-unreferenced-disks`, which deletes volumes that the plan did not list.
    destroy: (host, vmid, options) => ask({ method: 'DELETE', path: vm(host, vmid) }, upid, options),
  };
}

function storageCalls(caller: Caller): Calls<'storages' | 'volumes' | 'sizeOfUrl' | 'download'> {
  return {
    async storages(host, options) {
      const found = await caller.get(`/nodes/${encodeSegment(host)}/storage?enabled=1`, storages, options);
      return found.map(({ storage, content, active }) => ({
        name: storage,
        content: content.split(','),
        isActive: active === 1,
      }));
    },
    async volumes(host, storage, content, options) {
      const path = `/nodes/${encodeSegment(host)}/storage/${encodeSegment(storage)}/content?content=${content}`;
      return (await caller.get(path, volumes, options)).map(({ volid, size }) => ({ id: volid, sizeBytes: size }));
    },
    async sizeOfUrl(host, url, options) {
      const path = `/nodes/${encodeSegment(host)}/query-url-metadata?url=${encodeURIComponent(url)}`;
      return (await caller.get(path, metadata, { timeoutMs: URL_TIMEOUT_MS, ...options })).size;
    },
    download: (host, { storage, content, url, fileName }, options) =>
      caller.post(
        `/nodes/${encodeSegment(host)}/storage/${encodeSegment(storage)}/download-url`,
        { content, filename: fileName, url },
        upid,
        options,
      ),
  };
}

/** `WARNINGS: 2` is a success (pve-common RESTEnvironment.pm). */
function toTaskState({ status: state, exitstatus }: z.output<typeof task>): TaskState {
  if (state !== 'stopped') return { kind: 'running' };
  if (exitstatus === 'OK' || exitstatus?.startsWith('WARNINGS:') === true) return { kind: 'done' };
  return { kind: 'failed', why: exitstatus ?? 'it ended without an exit status' };
}

class Caller {
  readonly #clock: Clock;
  readonly #server: string;
  readonly #transport: ProxmoxTransport;

  constructor(clock: Clock, target: ProxmoxTarget, transport: ProxmoxTransport) {
    this.#clock = clock;
    this.#server = socketKey(target.host, target.port);
    this.#transport = transport;
  }

  async get<T>(path: string, shape: z.ZodType<T>, options?: ProxmoxCallOptions): Promise<T> {
    const request: ProxmoxRequest = { method: 'GET', path };
    return this.read(await this.send(request, options), request, shape);
  }

  async post<T>(path: string, form: Form, shape: z.ZodType<T>, options?: ProxmoxCallOptions): Promise<T> {
    const request = post(path, form);
    return this.read(await this.send(request, options), request, shape);
  }

  async send(request: ProxmoxRequest, options: ProxmoxCallOptions = {}): Promise<ProxmoxReply> {
    using deadline = withDeadline(this.#clock, options.timeoutMs ?? DEFAULT_TIMEOUT_MS, options.signal);
    try {
      return await this.#transport.send(request, deadline.signal);
    } catch (reason) {
      throw proxmoxErrorFrom(reason, this.#callOf(request, deadline.signal));
    }
  }

  /** The `data` of a successful answer. */
  read<T>(reply: ProxmoxReply, request: ProxmoxRequest, shape: z.ZodType<T>): T {
    if (reply.status !== 200) throw errorOfReply(reply, this.#callOf(request, new AbortController().signal));

    const parsed = z.object({ data: shape }).safeParse(jsonOf(reply.body));
    if (parsed.success) return parsed.data.data;

    throw new IchorError(
      'unsupported',
      `Proxmox API at ${this.#server}: the answer to ${describeRequest(request)} has an unexpected format: ${z.prettifyError(parsed.error)}`,
      { hint: 'Check `proxmox.url`: something else may answer there.' },
    );
  }

  #callOf(request: ProxmoxRequest, signal: AbortSignal): ProxmoxCall {
    return { server: this.#server, call: describeRequest(request), signal };
  }
}

type Form = Readonly<Record<string, string | number>>;

function post(path: string, form: Form): ProxmoxRequest {
  const fields = new URLSearchParams();
  for (const [name, value] of Object.entries(form)) fields.append(name, String(value));
  return { method: 'POST', path, form: fields.toString() };
}

function describeRequest({ method, path }: ProxmoxRequest): string {
  return `${method} ${path.replace(/\?.*/, '')}`;
}

function encodeSegment(text: string): string {
  return encodeURIComponent(text);
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
