/** The few files and folders of a simulated machine that tools read or look for. */
import { flannelFiles } from '../cluster/flannel.ts';
import { kernelBootId } from './container.ts';
import { parseDuration } from '../../talos/values/sizes.ts';
import { devicesWithDriver, loadedModules, runningExtensions } from './devices.ts';
import { kernelCmdline } from './resources/node.ts';
import type { RunningView } from './resources/resource.ts';
import { scratchFiles } from './scratch-files.ts';
import { listAt, textAt } from './tree.ts';
import { volumeViews } from './volume-views.ts';
import { visibleContents } from './written-files.ts';
import { datedCertificate, YEAR_MS } from './own-certificates.ts';
import { loaderVariables } from './boot-loader.ts';
import { storedLog } from './stored-log.ts';
import { vitalFiles } from './vitals.ts';

/** The official extension configures Cloud Hypervisor. */
const STOCK_KATA_CONFIG = ['/usr/local/share/kata-containers/configuration.toml', '[hypervisor.clh]\n'] as const;

/** Cached, since one request reads the file list several times. */
const filesCache = new WeakMap<RunningView, ReadonlyMap<string, string>>();

/** The machine's file contents by path. Device nodes appear as empty files. */
export function filesOf(view: RunningView): ReadonlyMap<string, string> {
  const files = filesCache.get(view) ?? readFiles(view);
  filesCache.set(view, files);
  return files;
}

function readFiles(view: RunningView): ReadonlyMap<string, string> {
  const { run } = view;
  const log = storedLog(view.machine);

  return new Map([
    ['/proc/sys/kernel/random/boot_id', `${kernelBootId(view.machine, run)}\n`],
    ['/proc/net/arp', arpTable(view)],
    // The simulator has no packets, so no connection is stuck and no checksum is wrong.
    ['/proc/net/tcp', 'sl local_address rem_address st tx_queue rx_queue tr tm->when retrnsmt\n'],
    ['/proc/net/snmp', 'Tcp: InErrs InCsumErrors\nTcp: 0 0\n'],
    ['/proc/cmdline', `${kernelCmdline(view)}\n`],
    ['/proc/loadavg', '0.10 0.10 0.10 1/200 1000\n'],
    ['/proc/uptime', `${((view.now - run.startedAt) / 1000).toFixed(2)} 0.00\n`],
    [
      '/proc/modules',
      loadedModules(view)
        .map((name) => `${name} 16384 0 - Live 0x0000000000000000\n`)
        .join(''),
    ],
    [
      '/etc/os-release',
      `NAME="Talos"\nID=talos\nVERSION_ID=${run.version.text}\nPRETTY_NAME="Talos (${run.version.text})"\n`,
    ],
    ...vitalFiles(view),
    ['/etc/hostname', `${view.network.hostname}\n`],
    ['/etc/resolv.conf', view.network.nameservers.map((server) => `nameserver ${server}\n`).join('')],
    ['/etc/cri/containerd.toml', containerdConfig(view)],
    ['/etc/cri/conf.d/cri.toml', containerdConfigFragments(view)],
    ...(runningExtensions(view).includes('firecracker') ? ([['/usr/local/bin/firecracker', '']] as const) : []),
    ...(runningExtensions(view).includes('kata-containers') ? [STOCK_KATA_CONFIG] : []),
    ...Object.entries(run.image.files ?? {}),
    ...machineFiles(view).filter(([path]) => path.startsWith('/var/')),
    ...deviceFiles(view),
    ...loaderVariables(view.machine),
    ...(log === undefined ? [] : [['/var/log/machined.log', log.map((line) => `[talos] ${line}\n`).join('')] as const]),
    ...kubeletFiles(view),
    ...visibleContents(view.machine).map(({ path, content }) => [path, content] as const),
    ...[...scratchFiles(view), ...flannelFiles(run)].map((path) => [path, 'simulated\n'] as const),
  ]);
}

/** The ARP table, which lists only gateways. An unreachable gateway has no flags. */
function arpTable({ network, machine: { surroundings } }: RunningView): string {
  const rows = network.gateways.map(({ gateway, link }) =>
    surroundings === undefined || surroundings.gateways.length === 0 || surroundings.gateways.includes(gateway)
      ? `${gateway} 0x1 0x2 02:00:00:00:00:01 * ${link}\n`
      : `${gateway} 0x1 0x0 00:00:00:00:00:00 * ${link}\n`,
  );
  return `IP address HW type Flags HW address Mask Device\n${rows.join('')}`;
}

/** The file from the machine config, or else Talos' default, which disables blockfile (siderolabs/talos hack/cri-containerd.toml). */
function containerdConfig(view: RunningView): string {
  const written = machineFile(view, '/etc/cri/containerd.toml');
  return written.at(-1) ?? 'version = 3\ndisabled_plugins = ["io.containerd.snapshotter.v1.blockfile"]\n';
}

function machineFile(view: RunningView, path: string): readonly string[] {
  return machineFiles(view).flatMap(([written, content]) => (written === path ? content : []));
}

function machineFiles({ run }: RunningView): readonly (readonly [path: string, content: string])[] {
  return (run.config?.facts.documents ?? [])
    .flatMap((document) => listAt(document, 'machine', 'files'))
    .map((file) => [textAt(file, 'path') ?? '', textAt(file, 'content') ?? '']);
}

/** The containerd config fragments from the machine config. Talos' built-in fragments are not simulated (siderolabs/talos controllers/cri). */
function containerdConfigFragments(view: RunningView): string {
  const documents = view.run.config?.facts.documents ?? [];
  const own = documents.flatMap((document) =>
    textAt(document, 'kind') === 'CRICustomizationConfig' ? [textAt(document, 'content') ?? ''] : [],
  );
  return ['version = 3\n', ...machineFile(view, '/etc/cri/conf.d/20-customization.part'), ...own].join('\n');
}

/** A file's modification time in epoch milliseconds. It is the boot time, except for the kubelet's certificates. */
export function modifiedAt(view: RunningView, path: string): number {
  return kubeletCertificates(view).find((file) => file.path === path)?.since ?? view.run.startedAt;
}

const FOLDERS: readonly string[] = [
  '/',
  '/dev',
  '/etc',
  '/proc',
  '/run',
  '/sys',
  '/var',
  '/var/lib',
  '/var/log',
  '/system',
];

/** All folders on the machine. The etcd folders exist only after EPHEMERAL is mounted and etcd has started. */
export function foldersOf(view: RunningView): readonly string[] {
  const isMounted = view.run.services['cri']?.state === 'Running';
  const own = isMounted && view.run.etcdDirectory ? ['/var/lib/etcd', '/var/lib/etcd/member'] : [];
  const ancestors = [...filesOf(view).keys()].flatMap((path) =>
    path
      .split('/')
      .slice(1, -1)
      .map((_, index, parts) => `/${parts.slice(0, index + 1).join('/')}`),
  );
  const mounted = volumeViews(view.machine).flatMap(({ phase, target }) =>
    phase === 'ready' && target !== undefined ? [target] : [],
  );
  const images = isMounted ? ['/var/lib/containerd'] : [];

  return [...new Set([...FOLDERS, ...own, ...images, ...ancestors, ...mounted])];
}

const KUBELET_PKI = '/var/lib/kubelet/pki';

/** The kubelet's certificate files, named as in client-go's certificate store. Their private keys are irrelevant here. */
function kubeletCertificates({
  machine,
  run,
}: RunningView): readonly { readonly path: string; readonly since: number }[] {
  const since = machine.installation?.kubeletJoinedAt;
  if (since === undefined || run.services['cri']?.state !== 'Running') return [];

  const time = new Date(since).toISOString().slice(0, 19).replaceAll(/[T:]/g, '-');
  return [`kubelet-client-${time}.pem`, 'kubelet-client-current.pem'].map((name) => ({
    path: `${KUBELET_PKI}/${name}`,
    since,
  }));
}

/** The kubelet renews its client certificate. Its self-signed certificate is regenerated only when Talos restarts the kubelet. */
function kubeletFiles(view: RunningView): readonly (readonly [string, string])[] {
  const signed = kubeletCertificates(view).map(
    ({ path, since }) => [path, datedCertificate(view, YEAR_MS, 0.8 * YEAR_MS, since)] as const,
  );
  const since = view.run.following['kubelet']?.startedAt;

  return since === undefined
    ? signed
    : [...signed, [`${KUBELET_PKI}/kubelet.crt`, datedCertificate(view, YEAR_MS, Infinity, since)]];
}

function deviceFiles(view: RunningView): readonly (readonly [string, string])[] {
  const { definition } = view.machine;
  const facts = view.run.config?.facts;
  const watchdog = facts?.watchdog;

  return [
    // KVM is built into the kernel, but a VM has /dev/kvm only with nested virtualisation.
    ...(definition.manufacturer === 'QEMU' && definition.hasNestedVirtualization !== true
      ? []
      : ([['/dev/kvm', '']] as const)),
    ...devicesWithDriver(view).flatMap(({ files = [], driver }) =>
      files.map((path) => [path, path.startsWith('/proc/') ? `${driver} simulated\n` : ''] as const),
    ),
    ...(runningExtensions(view).some((name) => name.startsWith('nvidia-container-toolkit-')) &&
    view.run.services['ext-nvidia-cdi-gen']?.state === 'Running'
      ? ([['/run/cdi/nvidia.yaml', 'cdiVersion: 0.5.0\n']] as const)
      : []),
    ...(loadedModules(view).includes('drbd')
      ? ([['/sys/module/drbd/parameters/usermode_helper', 'disabled\n']] as const)
      : []),
    ...(watchdog === undefined
      ? []
      : Object.entries({
          state: 'active',
          timeout: String((parseDuration(watchdog.timeout) ?? 0n) / 1_000_000_000n),
        }).map(
          ([name, text]) =>
            [`/sys/class/watchdog/${watchdog.device.replace(/^\/dev\//, '')}/${name}`, `${text}\n`] as const,
        )),
  ];
}
