/** The rules that look at something that Talos shows only to os:admin. With a lesser role they still run, but their result is never good. */

export const ONLY_FOR_ADMIN =
  "machine configs, the nodes' certificates, TCP connections, kernel settings, mount options, and memory and I/O pressure (these need the role os:admin)";

const OF_MACHINE_CONFIG = [
  'booted-older-talos',
  'config-in-try-mode',
  'config-staged',
  'dhcp-beside-static',
  'etcd-nearly-full',
  'link-missing',
  'no-service-proxy',
  'setting-not-in-effect',
  'tpm-lock-waits',
  'vip-not-held',
  'volume-without-disk',
];

const OF_SENSITIVE_RESOURCES = ['certificate-expires', 'label-refused', 'pod-dns-mismatch'];

const OF_FILES = [
  'address-taken',
  'checksum-errors',
  'conntrack-full',
  'dns-fails',
  'etcd-peer-address',
  'forwarding-off',
  'gateway-unreachable',
  'mtu-too-large',
  'next-boot-differs',
  'node-under-pressure',
  'packet-loss',
  'port-blocked',
];

export const RULES_OF_ADMIN: ReadonlySet<string> = new Set([
  ...OF_MACHINE_CONFIG,
  ...OF_SENSITIVE_RESOURCES,
  ...OF_FILES,
]);
