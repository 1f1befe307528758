/** The methods of MachineService that only read: version, services, files, logs (recordings 07). */
import { gzipSync } from 'node:zlib';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError } from '@connectrpc/connect';
import { ContainerDriver } from '../../gen/proto/common/common_pb.ts';
import type { ServiceListSchema } from '../../gen/proto/machine/service_pb.ts';
import type {
  DmesgRequest,
  LogsRequest,
  MemorySchema,
  MountsSchema,
  VersionSchema,
} from '../../gen/proto/machine/machine_pb.ts';
import { encodeDatabase } from '../cluster/etcd-database.ts';
import { COMPONENTS } from '../machine/component-config.ts';
import { startProblem } from '../machine/start-problem.ts';
import { deviceLog } from '../machine/devices.ts';
import { logFile } from '../cluster/pod-logs.ts';
import { storedObjects } from '../cluster/manifests.ts';
import { crashOf } from '../cluster/workloads.ts';
import { textAt } from '../machine/tree.ts';
import { filesOf, foldersOf, modifiedAt } from '../machine/files.ts';
import type { RunningView } from '../machine/resources/resource.ts';
import type { TalosEventData } from '../machine/state.ts';
import { copyFailsAsCall, emptyLogNamespaceIsInvalidArgument } from '../versions.ts';
import { hang, type Call } from './call.ts';
import { healthTime } from './events.ts';
import { podCrashCount } from '../machine/crash-loop.ts';
import { seededHex } from '../seeded.ts';
import { injectedKernelLines, mountsOf } from '../machine/vitals.ts';

export function version(call: Call): MessageInitShape<typeof VersionSchema> {
  const { run, machine } = call.view();
  const { platform, arch } = machine.definition;
  const mode = platform === 'metal' || platform === 'container' ? platform : 'cloud';

  return {
    version: { tag: run.version.text, sha: 'simulated', built: '', goVersion: 'go1.26.8', os: 'linux', arch },
    platform: { name: platform, mode },
    features: run.config?.facts.isComplete === true ? { rbac: true } : undefined,
  };
}

export function serviceList(call: Call): MessageInitShape<typeof ServiceListSchema> {
  const { services } = call.view().run;
  const ids = Object.keys(services).sort();

  return {
    services: ids.flatMap((id) => {
      const service = services[id];
      if (service === undefined) return [];

      return [
        {
          id,
          state: service.state,
          events: {
            events: service.notes.map((note) => ({
              msg: note.message,
              state: note.state,
              ts: timestampFromMs(note.at),
            })),
          },
          health: {
            unknown: service.healthy === undefined,
            healthy: service.healthy === true,
            lastMessage: service.healthMessage,
            lastChange: healthTime(service.healthChanged),
          },
        },
      ];
    }),
  };
}

export function memory(call: Call): MessageInitShape<typeof MemorySchema> {
  const total = BigInt(Math.round(call.view().machine.definition.memoryBytes / 1024));
  return {
    meminfo: { memtotal: total, memfree: total / 2n, memavailable: (total * 3n) / 4n, buffers: 0n, cached: total / 8n },
  };
}

export async function mounts(call: Call): Promise<MessageInitShape<typeof MountsSchema>> {
  const all = mountsOf(call.view());
  if (all.some(({ state }) => state === 'hung')) await hang(call.signal);

  // Talos reports no sizes for a mount whose `stat` fails.
  const stats = all.map(({ source, path, sizeBytes, usedBytes, state }) => ({
    filesystem: source,
    mountedOn: path,
    size: BigInt(state === 'failed' ? 0 : sizeBytes),
    available: BigInt(state === 'failed' ? 0 : sizeBytes - usedBytes),
  }));

  return { stats };
}

export async function* readFile(call: Call, path: string): AsyncGenerator<{ bytes: Uint8Array }> {
  const view = call.view();
  const content = contentAt(view, path);
  if (content === undefined && foldersOf(view).includes(path))
    throw new ConnectError('path must be a regular file', Code.Unknown);
  if (content === undefined) throw new ConnectError(`stat ${path}: no such file or directory`, Code.NotFound);
  yield* chunks(content);
}

function contentAt(view: RunningView, path: string): Buffer | undefined {
  if (path === ETCD_DATABASE && foldersOf(view).includes('/var/lib/etcd/member') && view.cluster !== undefined)
    return encodeDatabase({ cluster: view.cluster, facts: view.run.config?.facts });
  const { cluster, node } = view;
  const isLog = path.startsWith('/var/log/pods/') && cluster !== undefined && node !== undefined;
  const text = isLog ? logFile({ ...view, cluster }, node.name, path) : filesOf(view).get(path);
  return text === undefined ? undefined : Buffer.from(text);
}

const ETCD_DATABASE = '/var/lib/etcd/member/snap/db';

export async function* copy(
  call: Call,
  path: string,
): AsyncGenerator<{ bytes: Uint8Array } | { metadata: { error: string } }> {
  const content = contentAt(call.view(), path);
  if (content === undefined) {
    const message = `lstat ${path}: no such file or directory`;
    if (copyFailsAsCall(call.view().run.version)) throw new ConnectError(message, Code.Unknown);
    yield { metadata: { error: message } };
    return;
  }

  yield* chunks(gzipSync(Buffer.concat([tarEntry(path.slice(1), content), Buffer.alloc(1024)])));
}

interface FileRow {
  readonly name: string;
  readonly relativeName: string;
  readonly size: bigint;
  readonly mode: number;
  readonly isDir: boolean;
  readonly modified: bigint;
}

export async function* list(call: Call, root: string): AsyncGenerator<FileRow> {
  const view = call.view();
  const all = filesOf(view);
  const modifiedOf = (path: string): bigint => BigInt(Math.round(modifiedAt(view, path) / 1000));
  const modified = modifiedOf(root);
  const base = root === '' ? '/' : root;
  const text = all.get(base);
  if (text !== undefined) {
    const relativeName = base.slice(base.lastIndexOf('/') + 1);
    yield { name: base, relativeName, size: BigInt(text.length), mode: 0o644, isDir: false, modified };
    return;
  }

  const known = foldersOf(view);
  if (!known.includes(base)) throw new ConnectError(`lstat ${root}: no such file or directory`, Code.Unknown);

  const directory = { size: 4096n, mode: 0x80000000 + 0o755, isDir: true, modified };
  yield { name: base, relativeName: '.', ...directory };
  const prefix = base === '/' ? '/' : `${base}/`;
  const isWithin = (name: string): boolean =>
    name !== '/' && name.startsWith(prefix) && !name.slice(prefix.length).includes('/');
  for (const name of known.filter(isWithin)) yield { name, relativeName: name.slice(prefix.length), ...directory };

  for (const [name, content] of all) {
    const file = { size: BigInt(content.length), mode: 0o644, isDir: false, modified: modifiedOf(name) };
    if (isWithin(name)) yield { name, relativeName: name.slice(prefix.length), ...file };
  }
}

export function logIds(call: Call): { ids: string[] } {
  return { ids: ['machined', 'kernel', 'controller-runtime', 'early-startup', ...startedServices(call.view())] };
}

function startedServices(view: RunningView): readonly string[] {
  return Object.entries(view.run.services)
    .filter(([id, service]) => id !== 'machined' && service.notes.some((note) => note.state === 'Running'))
    .map(([id]) => id);
}

export interface PodContainer {
  readonly name: string;
  readonly pod: string;
  /** The id as `talosctl containers -k` prints it: pod, container name and a prefix of the container id. */
  readonly id: string;
  /** The last error message, if the container has exited. */
  readonly problem?: string;
}

/** Containers of the static pods, and of the other pods that crash. */
export function runningPods(view: RunningView): readonly PodContainer[] {
  const { cluster, node } = view;
  const pods = cluster && node ? storedObjects({ ...view, cluster }, 'Pod') : [];
  const crashing = pods.flatMap((one): readonly PodContainer[] => {
    const crash = textAt(one, 'spec', 'nodeName') === node?.name ? crashOf(one) : undefined;
    const pod = `${one.metadata.namespace}/${one.metadata.name}`;
    return crash ? [{ name: crash.container, pod, problem: crash.line, id: `${pod}:${crash.container}:0` }] : [];
  });

  return [...staticContainers(view), ...crashing];
}

/** Containers of the static pods that run, or have crashed. */
function staticContainers(view: RunningView): readonly PodContainer[] {
  const { run, network } = view;
  return Object.entries(run.staticPods)
    .filter(([, state]) => state !== 'pulling')
    .map(([name, state]) => {
      const pod = `kube-system/${name}-${network.hostname}`;
      const podComponent = COMPONENTS.find((component) => component === name);
      const problem =
        state === 'crashing' && podComponent && run.config ? startProblem(run.config.facts, podComponent) : undefined;

      // Each start of a crash loop is a new container.
      const { startedAt = 0 } = run.following[name] ?? {};
      const crash = `${startedAt}/${podCrashCount(view.now + view.machine.clockSkewMs - startedAt)}`;
      const hex = problem === undefined ? Buffer.from(name).toString('hex') : seededHex(pod, crash, 12);
      return { name, pod, problem, id: `${pod}:${name}:${hex.padEnd(12, '0').slice(0, 12)}` };
    });
}

/** Matches a container id, with or without its trailing segments. */
function matchesContainerId({ id }: PodContainer, wanted: string): boolean {
  return id === wanted || id.startsWith(`${wanted}:`);
}

/** Streams a log. A service's log is built from its state changes, and machined's log from the event history. */
export async function* logs(call: Call, request: LogsRequest): AsyncGenerator<{ bytes: Uint8Array }> {
  const view = call.view();
  if (request.namespace === '') {
    if (emptyLogNamespaceIsInvalidArgument(view.run.version))
      throw new ConnectError("namespace can't be empty", Code.InvalidArgument);
    throw new ConnectError('namespace is required: failed precondition', Code.Unknown);
  }

  if (request.namespace === 'k8s.io' && request.driver === ContainerDriver.CRI) requireCri(view, 'ListContainers');
  if (request.namespace === 'k8s.io' && request.id !== 'kubelet') {
    const pod = runningPods(view).find((container) => matchesContainerId(container, request.id));
    if (pod === undefined) throw new ConnectError(`container "${request.id}" not found`, Code.Unknown);
    yield* chunks(
      Buffer.from(pod.problem === undefined ? `${pod.name} runs (simulated)\n` : `Error: ${pod.problem}\n`),
    );
    return;
  }

  if (!logIds(call).ids.includes(request.id))
    throw new ConnectError(`log "${request.id}" was not registered`, Code.Unknown);

  const lines = logLines(view, request.id);
  const tail = request.tailLines < 0 ? lines : lines.slice(lines.length - Math.min(lines.length, request.tailLines));
  yield* chunks(Buffer.from(tail.join('')));
  let sent = lines.length;

  while (request.follow) {
    await call.simulation.nextChange(call.signal, call.machine);
    if (call.signal.aborted) await hang(call.signal);
    const now = logLines(call.view(), request.id);
    yield* chunks(Buffer.from(now.slice(sent).join('')));
    sent = now.length;
  }
}

/** Throws Unavailable unless the CRI containerd is running. */
export function requireCri(view: RunningView, what: string): void {
  if (view.run.services['cri']?.state === 'Running') return;
  const dialling = 'dial unix /run/containerd/containerd.sock: connect: no such file or directory';
  throw new ConnectError(
    `${what} from runtime service failed: rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing: ${dialling}"`,
    Code.Unavailable,
  );
}

/** The log lines of a kubelet whose Node was deleted after registration, shortened from a real kubelet 1.34. */
function nodeNotFoundLogLines({ run, cluster, network: { hostname } }: RunningView): readonly string[] {
  if (!run.hasRegistered || cluster === undefined || hostname in cluster.kubernetes.nodes) return [];
  const err = `error getting node "${hostname}": nodes "${hostname}" not found`;
  return [`${JSON.stringify({ msg: 'Error updating node status, will retry', err })}\n`];
}

function logLines(view: RunningView, id: string): readonly string[] {
  const stamp = (at: number): string => new Date(at).toISOString().replace('T', ' ').slice(0, 19).replaceAll('-', '/');
  const service = view.run.services[id];
  if (service !== undefined && id !== 'machined')
    return [
      ...service.notes.map((note) => `${stamp(note.at)} ${id}: ${note.message}\n`),
      ...(id === 'kubelet' ? nodeNotFoundLogLines(view) : []),
    ];

  const events = view.run.events.map(({ at, data }) => [at, `[talos] ${eventText(data)}`] as const);
  const lines = view.run.log.map(({ at, text }) => [at, `[talos] ${text}`] as const);

  return [...events, ...lines, ...pullLines(view)]
    .toSorted(([left], [right]) => left - right)
    .map(([at, line]) => `${stamp(at)} ${line}\n`);
}

function eventText(data: TalosEventData): string {
  return data.kind === 'service'
    ? `service[${data.service}](${data.state}): ${data.message}`
    : `${data.kind} ${JSON.stringify(data)}`;
}

const PULL_REPORT_MS = 15_000;
/** The size of an installer with a few extensions, in MiB. */
const INSTALLER_MIB = 120;

/** machined logs an image pull when it starts, and then every 15 s. */
function pullLines({ now, latencies, run: { pull } }: RunningView): readonly (readonly [number, string])[] {
  if (pull === undefined) return [];

  const { image, since } = pull;
  const lines: [number, string][] = [[since, `pulling image ${image}: starting...`]];

  for (let at = since + PULL_REPORT_MS; at <= Math.min(now, since + latencies.installerPull); at += PULL_REPORT_MS) {
    const share = (at - since) / latencies.installerPull;
    const sizes = `${Math.round(share * INSTALLER_MIB)} MiB/${INSTALLER_MIB} MiB`;
    lines.push([at, `pulling image ${image}: downloading 6 layers (${sizes}) (${(share * 100).toFixed(2)}%)...`]);
  }

  return lines;
}

/** Streams the kernel log, one line per message. `follow` waits for new lines; `tail` skips the existing ones. */
export async function* dmesg(call: Call, request: DmesgRequest): AsyncGenerator<{ bytes: Uint8Array }> {
  const { bootId } = call.view().run;
  let sent = request.tail ? kernelLines(call.view()).length : 0;

  for (;;) {
    const { run } = call.simulation.view(call.machine);
    if (run === undefined || run.bootId !== bootId || run.api.kind === 'down') return;

    const lines = kernelLines(call.view());
    for (const line of lines.slice(sent)) yield { bytes: Buffer.from(`${line}\n`) };
    sent = lines.length;
    if (!request.follow) return;

    await call.simulation.nextChange(call.signal, call.machine);
    if (call.signal.aborted) await hang(call.signal);
  }
}

function kernelLines(view: RunningView): readonly string[] {
  const at = `[${new Date(view.run.startedAt).toISOString()}]`;
  return [
    `kern:  notice: ${at}: Linux version 6.18.33-talos (simulated)`,
    ...deviceLog(view).map((line) => `kern: warning: ${at}: ${line}`),
    `user: warning: ${at}: [talos] [initramfs] booting Talos ${view.run.version.text}`,
    ...view.machine.kernelLog.map((line) => `kern: warning: ${at}: ${line}`),
    ...injectedKernelLines(view),
  ];
}

/** Splits bytes into stream messages of at most 1024 bytes. */
export function* chunks(bytes: Buffer): Generator<{ bytes: Uint8Array }> {
  for (let offset = 0; offset < bytes.length; offset += 1024)
    yield { bytes: new Uint8Array(bytes.subarray(offset, offset + 1024)) };
}

/** A ustar header and the padded content. */
export function tarEntry(name: string, content: Buffer): Buffer {
  const header = Buffer.alloc(512);
  header.write(name, 0, 'utf8');
  header.write('0000600\0', 100);
  header.write('0000000\0', 108);
  header.write('0000000\0', 116);
  header.write(`${content.length.toString(8).padStart(11, '0')}\0`, 124);
  header.write('00000000000\0', 136);
  header.write('        ', 148);
  header.write('0', 156);
  header.write('ustar\0', 257);
  header.write('00', 263);
  let sum = 0;
  for (const byte of header) sum += byte;
  header.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148);

  return Buffer.concat([header, content, Buffer.alloc((512 - (content.length % 512)) % 512)]);
}
