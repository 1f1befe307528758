/** The samples that need a kernel of their own, and so the machine on disks. */
import { macOf, SITE, VM } from '../cluster/site.ts';
import { document, sample, sysctl, sysfs, type Sample } from './sample.ts';

const machine = (fields: object): object => ({ machine: fields });

const CARD = `enx${macOf(VM.name).replaceAll(':', '')}`;
const HUGE_PAGES = /hugepages/;

const KERNEL_VALUES = [
  sysctl('vm.nr_hugepages', ['64', '32'], HUGE_PAGES),
  sysctl('vm.max_map_count', ['262144', '524288']),
  sysctl('vm.swappiness', ['10', '130']),
  sysctl('vm.dirty_bytes', ['268435456', '134217728'], /vm.dirty_ratio/),
  sysctl('vm.dirty_background_ratio', ['5', '3']),
  sysctl('fs.inotify.max_user_watches', ['1048576', '524288']),
  sysctl('fs.inotify.max_user_instances', ['16384', '4096']),
  sysctl('user.max_user_namespaces', ['11255', '63556']),
  sysctl('fs.aio-max-nr', ['2097152', '4194304']),
  sysctl('net.core.rmem_max', ['7500000', '67108864']),
  sysctl('net.core.wmem_max', ['7500000', '67108864']),
  sysctl('net.core.bpf_jit_harden', ['1', '0']),
  sysctl('net.core.default_qdisc', ['fq', 'pfifo_fast'], /^qdisc|sch_fq/),
  sysctl('net.ipv4.tcp_congestion_control', ['bbr', 'reno'], /tcp_bbr|tcp_\w+_congestion_control/),
  sysctl('net.ipv4.neigh.default.gc_thresh3', ['16384', '32768']),
  sysfs('kernel.mm.transparent_hugepage.enabled', ['madvise', 'never']),
  sysfs('kernel.mm.transparent_hugepage.defrag', ['defer', 'never']),
  sysfs('kernel.mm.ksm.pages_to_scan', ['200', '400']),
  sysfs('block.sda.queue.read_ahead_kb', ['1024', '512']),
];

const DEVICES = [
  {
    ...sample(
      'module parameter',
      /nbd/,
      (count) => machine({ kernel: { modules: [{ name: 'nbd', parameters: [`nbds_max=${count}`] }] } }),
      [4, 8],
    ),
    says: /nbd/,
    isKept: true,
  },
  {
    ...sample(
      'udev rule',
      /nomerges|udev\/rules/,
      (value) =>
        machine({ udev: { rules: [`SUBSYSTEM=="block", KERNEL=="sd[ab]", ATTR{queue/nomerges}="${value}"`] } }),
      [1, 2],
    ),
    says: /udev/,
    needs114: true,
  },
  {
    ...sample(
      'NFS options',
      /nfsmount\.conf/,
      (count) =>
        document('EtcFileConfig', {
          name: 'nfsmount.conf',
          contents: `[ NFSMount_Global_Options ]\nnconnect=${count}\n`,
        }),
      [16, 8],
    ),
    isKept: true,
    needs114: true,
  },
  {
    ...sample(
      'SysfsConfig',
      /sleep_millisecs/,
      (value) => document('SysfsConfig', { params: { 'kernel.mm.ksm.sleep_millisecs': value } }),
      ['50', '100'],
    ),
    needs114: true,
  },
] as const;

const NETWORK = [
  // Talos refuses this in a container.
  {
    ...sample(
      'cluster DNS without the host',
      /^HostDNSConfigs|resolv\.conf nameserver|169\.254\.116\.108/,
      (forwardKubeDNSToHost) => machine({ features: { hostDNS: { enabled: true, forwardKubeDNSToHost } } }),
      [false, true],
    ),
    says: /keeps the unused address/,
    covers: /169\.254\.116\.108/,
  },
  {
    ...sample(
      'offloads',
      /^EthernetStatuses\/\w+\.features/,
      (isOn) => document('EthernetConfig', { name: CARD, features: { 'tx-tcp-segmentation': false, 'rx-gro': isOn } }),
      [false, true],
    ),
    says: /tx-tcp-segmentation|rx-gro/,
  },
  sample(
    'VLAN',
    /vlan-iot/,
    (mtu) => document('VLANConfig', { name: 'vlan-iot', vlanID: 70, parent: CARD, mtu }),
    [1400, 1300],
  ),
  {
    ...sample(
      'search domain',
      /^ResolverStatuses|resolv\.conf search/,
      (domain) => document('ResolverConfig', { searchDomains: { domains: [domain] } }),
      ['home.arpa', 'lab.test'],
    ),
    says: /search domain/,
  },
  sample(
    'second time server',
    /^TimeServerStatuses/,
    (last) => document('TimeSyncConfig', { ntp: { servers: [SITE.gateway, `10.5.0.${last}`] } }),
    [2, 3],
  ),
];

export const VM_SAMPLES: readonly Sample[] = [...KERNEL_VALUES, ...DEVICES, ...NETWORK];
