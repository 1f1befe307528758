/** machine.MachineService of a simulated node: every method with the handler that answers it. */
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from '@connectrpc/connect';
import { ContainerDriver, ContainerdNamespace } from '../../gen/proto/common/common_pb.ts';
import type { MachineService } from '../../gen/proto/machine/machine_pb.ts';
import { hang, singleNodeUnary, streaming, unary, type Call, type ServedNode, type Unary } from './call.ts';
import { generateClientConfiguration, kubeconfigArchive } from './credentials.ts';
import {
  checkDowngrade,
  defragment,
  disarmAlarms,
  forfeitLeadership,
  leaveCluster,
  listAlarms,
  listMembers,
  memberStatus,
  recover,
  removeMemberById,
  requireControlPlane,
  requireEtcd,
  snapshot,
} from './etcd-methods.ts';
import { enableDowngrade } from '../machine/etcd.ts';
import { streamEvents } from './events.ts';
import {
  apply,
  bootstrapNode,
  deleteMeta,
  pullImage,
  reboot,
  reset,
  restartService,
  rollback,
  shutdown,
  startService,
  stopService,
  upgrade,
  writeMeta,
} from './machine-actions.ts';
import {
  copy,
  dmesg,
  list,
  logIds,
  logs,
  memory,
  mounts,
  readFile,
  requireCri,
  runningPods,
  serviceList,
  version,
} from './machine-reads.ts';
import { diskUsage } from './disk-usage.ts';

const SERVICE = 'machine.MachineService';

export function machineService(served: ServedNode): ServiceImpl<typeof MachineService> {
  return { ...mutatingMethods(served), ...readingMethods(served), ...etcdMethods(served), ...streamingMethods(served) };
}

type MutatingMethod =
  | 'applyConfiguration'
  | 'bootstrap'
  | 'reboot'
  | 'shutdown'
  | 'reset'
  | 'rollback'
  | 'upgrade'
  | 'metaWrite'
  | 'metaDelete'
  | 'generateClientConfiguration'
  | 'serviceStart'
  | 'serviceStop'
  | 'serviceRestart'
  | 'restart'
  | 'imagePull';

type StreamingMethod =
  | 'events'
  | 'logs'
  | 'dmesg'
  | 'read'
  | 'copy'
  | 'list'
  | 'diskUsage'
  | 'kubeconfig'
  | 'imageList';

type ReadingMethod = Exclude<keyof ServiceImpl<typeof MachineService>, MutatingMethod | StreamingMethod | EtcdMethod>;

function mutatingMethods(served: ServedNode): Pick<ServiceImpl<typeof MachineService>, MutatingMethod> {
  const unaryMethod = <Q, M extends object>(
    method: string,
    handler: (call: Call, request: Q) => M | Promise<M>,
  ): Unary<Q, M> => unary(served, { service: SERVICE, method }, handler);
  return {
    applyConfiguration: unaryMethod('ApplyConfiguration', apply),
    bootstrap: unaryMethod('Bootstrap', bootstrapNode),
    reboot: unaryMethod('Reboot', reboot),
    shutdown: unaryMethod('Shutdown', shutdown),
    reset: unaryMethod('Reset', reset),
    rollback: unaryMethod('Rollback', rollback),
    upgrade: unaryMethod('Upgrade', upgrade),
    metaWrite: unaryMethod('MetaWrite', writeMeta),
    metaDelete: unaryMethod('MetaDelete', deleteMeta),
    generateClientConfiguration: unaryMethod('GenerateClientConfiguration', generateClientConfiguration),
    serviceStart: unaryMethod('ServiceStart', (call, request) => startService(call, request.id)),
    serviceStop: unaryMethod('ServiceStop', (call, request) => stopService(call, request.id)),
    serviceRestart: unaryMethod('ServiceRestart', (call, request) => restartService(call, request.id)),
    restart: unaryMethod('Restart', (_call, request) => {
      throw new ConnectError(`container "${request.id}" not found`, Code.Unknown);
    }),
    imagePull: unaryMethod('ImagePull', async (call, request) => {
      await pullImage(call, request.reference);
      return {};
    }),
  };
}

function readingMethods(served: ServedNode): Pick<ServiceImpl<typeof MachineService>, ReadingMethod> {
  const unaryMethod = <Q, M extends object>(
    method: string,
    handler: (call: Call, request: Q) => M | Promise<M>,
  ): Unary<Q, M> => unary(served, { service: SERVICE, method }, handler);
  return {
    serviceList: unaryMethod('ServiceList', serviceList),
    version: unaryMethod('Version', version),
    hostname: unaryMethod('Hostname', (call) => ({ hostname: call.view().network.hostname })),
    memory: unaryMethod('Memory', memory),
    mounts: unaryMethod('Mounts', mounts),
    loadAvg: unaryMethod('LoadAvg', () => ({ load1: 0.1, load5: 0.1, load15: 0.1 })),
    systemStat: unaryMethod('SystemStat', (call) => ({
      bootTime: BigInt(Math.round(call.view().run.startedAt / 1000)),
      processCreated: 1000n,
      processRunning: 1n,
      processBlocked: 0n,
    })),
    processes: unaryMethod('Processes', () => ({ processes: [] })),
    containers: unaryMethod('Containers', (call, request) => containers(call, request.namespace, request.driver)),
    stats: unaryMethod('Stats', (call, request) => ({
      stats: containers(call, request.namespace, request.driver).containers.map((container) => ({
        namespace: container.namespace,
        id: container.id,
        name: container.name,
        podId: container.podId,
      })),
    })),
    logsContainers: unaryMethod('LogsContainers', logIds),
  };
}

function streamingMethods(served: ServedNode): Pick<ServiceImpl<typeof MachineService>, StreamingMethod> {
  const streamingMethod = <Q, M extends object>(
    method: string,
    handler: (call: Call, request: Q) => AsyncIterable<M>,
  ): ((request: Q, context: HandlerContext) => AsyncGenerator<M>) =>
    streaming(served, { service: SERVICE, method }, handler);
  return {
    events: streamingMethod('Events', streamEvents),
    logs: streamingMethod('Logs', logs),
    dmesg: streamingMethod('Dmesg', dmesg),
    read: streamingMethod('Read', (call, request) => readFile(call, request.path)),
    copy: streamingMethod('Copy', (call, request) => copy(call, request.rootPath)),
    list: streamingMethod('List', (call, request) => list(call, request.root)),
    diskUsage: streamingMethod('DiskUsage', (call, request) => diskUsage(call, request.paths[0])),
    kubeconfig: streamingMethod('Kubeconfig', async function* kubeconfig(call) {
      yield { bytes: await kubeconfigArchive(call) };
    }),
    imageList: streamingMethod('ImageList', (call, request) => imageList(call, request.namespace)),
  };
}

type EtcdMethod =
  | 'etcdMemberList'
  | 'etcdStatus'
  | 'etcdAlarmList'
  | 'etcdAlarmDisarm'
  | 'etcdDefragment'
  | 'etcdLeaveCluster'
  | 'etcdForfeitLeadership'
  | 'etcdRemoveMemberByID'
  | 'etcdDowngradeValidate'
  | 'etcdDowngradeEnable'
  | 'etcdDowngradeCancel'
  | 'etcdSnapshot'
  | 'etcdRecover';

function etcdMethods(served: ServedNode): Pick<ServiceImpl<typeof MachineService>, EtcdMethod> {
  const name = (method: string): { service: string; method: string } => ({ service: SERVICE, method });
  const downgrade =
    (what: string, isEnabled = false) =>
    async (
      call: Call,
      request: { readonly version: string },
    ): Promise<{ clusterDowngrade: { clusterVersion: string } }> => {
      requireControlPlane(call, what);
      checkDowngrade(request.version);
      await requireEtcd(call, what);
      if (isEnabled && request.version === '3.6') call.act(enableDowngrade);
      return { clusterDowngrade: { clusterVersion: '3.6' } };
    };

  return {
    etcdMemberList: unary(served, name('EtcdMemberList'), (call, request) => listMembers(call, request.queryLocal)),
    etcdStatus: unary(served, name('EtcdStatus'), memberStatus),
    etcdAlarmList: unary(served, name('EtcdAlarmList'), listAlarms),
    etcdAlarmDisarm: unary(served, name('EtcdAlarmDisarm'), disarmAlarms),
    etcdDefragment: unary(served, name('EtcdDefragment'), defragment),
    etcdLeaveCluster: unary(served, name('EtcdLeaveCluster'), leaveCluster),
    etcdForfeitLeadership: unary(served, name('EtcdForfeitLeadership'), forfeitLeadership),
    etcdRemoveMemberByID: unary(served, name('EtcdRemoveMemberByID'), (call, request) =>
      removeMemberById(call, request.memberId),
    ),
    etcdDowngradeValidate: unary(served, name('EtcdDowngradeValidate'), downgrade('etcd downgrade validate')),
    etcdDowngradeEnable: unary(served, name('EtcdDowngradeEnable'), downgrade('etcd downgrade enable', true)),
    etcdDowngradeCancel: unary(served, name('EtcdDowngradeCancel'), async (call) => {
      await requireEtcd(call, 'etcd downgrade cancel');
      return { clusterDowngrade: { clusterVersion: '3.6' } };
    }),
    etcdSnapshot: streaming(served, name('EtcdSnapshot'), snapshot),
    etcdRecover: singleNodeUnary(served, name('EtcdRecover'), recover),
  };
}

interface ContainerRow {
  readonly namespace: string;
  readonly id: string;
  readonly name: string;
  readonly podId: string;
  readonly internalId: string;
  readonly status: string;
  readonly image: string;
  readonly pid: number;
}

function containers(call: Call, namespace: string, driver: ContainerDriver): { containers: ContainerRow[] } {
  const view = call.view();
  const { run } = view;
  if (driver === ContainerDriver.CRI && namespace !== 'k8s.io')
    throw new ConnectError('CRI inspector is supported only for K8s namespace', Code.Unknown);

  if (driver === ContainerDriver.CRI) requireCri(view, 'ListPodSandbox');
  if (namespace !== 'k8s.io') {
    const ids = ['apid', 'trustd', 'kubelet', 'etcd'].filter((id) => run.services[id]?.state === 'Running');
    return {
      containers: ids.map((id, index) => ({
        namespace: 'system',
        id,
        name: id,
        podId: id,
        internalId: id,
        status: 'RUNNING',
        image: '',
        pid: 60 + index,
      })),
    };
  }

  const row = { namespace, pid: 2000 };
  return {
    // Each pod's sandbox is listed before its containers, under the pod's name.
    containers: runningPods(view).flatMap(({ name, pod, id, problem }, index) => [
      { ...row, id: pod, name: pod, podId: pod, status: 'SANDBOX_READY', internalId: pod, image: 'pause' },
      {
        ...row,
        id,
        name,
        podId: pod,
        status: problem === undefined ? 'CONTAINER_RUNNING' : 'CONTAINER_EXITED',
        internalId: id,
        image: name,
        pid: 3000 + index,
      },
    ]),
  };
}

async function* imageList(
  call: Call,
  namespace: ContainerdNamespace,
): AsyncGenerator<{ name: string; digest: string; size: bigint }> {
  if (namespace === ContainerdNamespace.NS_UNKNOWN)
    throw new ConnectError('invalid namespace NS_UNKNOWN', Code.InvalidArgument);
  yield* storedImages(call);
}

/** Lists the images in the CRI containerd. The call hangs if CRI is not running. */
export async function* storedImages(call: Call): AsyncGenerator<{ name: string; digest: string; size: bigint }> {
  const { run, machine } = call.view();
  if (run.services['cri']?.state !== 'Running') await hang(call.signal);

  for (const name of machine.installation?.images ?? [])
    yield {
      name,
      digest: `sha256:${Buffer.from(name).toString('hex').padEnd(64, '0').slice(0, 64)}`,
      size: 10_000_000n,
    };
}
