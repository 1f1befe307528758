/** Holds the rules' texts against messages in the forms that their programs print. */
import { expect, test } from 'vitest';
import { REPORTED_MESSAGES } from '../../../test/support/reported-messages.ts';
import { explain } from '../diagnose.ts';
import { matcherOf } from '../rule.ts';
import { RULES } from './all.ts';

/** By the source in which their form was read. The values in them are made up. */
const MESSAGES: Readonly<Record<string, readonly (readonly [rule: string, message: string])[]>> = {
  'siderolabs/talos 1.11.6 to 1.14.1': [
    ['time-not-synced', 'time query error with server "10.0.4.1" {"error": "i/o timeout"}'],
    ['time-not-synced', 'time query error {"server": "10.0.4.1", "error": "i/o timeout"}'],
    ['boot-media-too-old', '"HostnameConfig" "v1alpha1": not registered'],
    [
      'boot-media-too-old',
      'error decoding document v1alpha1/KubeletConfig/ (line 9): "KubeletConfig" "v1alpha1": not registered',
    ],
    ['config-set-twice', '.machine.network.nameservers is already set in v1alpha1 config'],
    ['config-set-twice', 'cluster name is already set in the v1alpha1 config (.cluster.clusterName)'],
    ['config-set-twice', 'base runtime spec overrides are already set in v1alpha1 config'],
    ['config-set-twice', 'kubespan is already configured in v1alpha1 machine.network.kubespan'],
    ['config-set-twice', 'discovery service is already configured in .cluster.discovery of the v1alpha1 config'],
    ['config-unknown-keys', 'failed to validate on-disk config: 1 error occurred'],
    ['install-disk-missing', 'no disk matched the selector'],
    ['install-fails', 'disk /dev/sda is not empty, skipping install, detected "lvm2-pv"'],
    ['install-fails', 'failed to lock blockdevice /dev/sda: device or resource busy'],
    ['bootloader-not-found', 'failed to probe bootloader on upgrade: file does not exist'],
    ['bootloader-not-found', 'failed to detect bootloader: file does not exist'],
    ['bootloader-not-found', 'multiple EFI partitions found on install disk "sda", expected only one'],
    ['boot-partition-full', 'error copying a -> /boot/EFI/EFI/Linux/Talos-v1.13.9.efi: no space left on device'],
    ['cpu-too-old', 'x86_64 microarchitecture level 2 or higher is required, halting'],
    ['volume-mismatch', 'block dev type mismatch: xfs != luks'],
    ['volume-fails', 'multiple disks matched selector for disk volume; matched disks: [/dev/sdb /dev/sdc]'],
    ['volume-fails', 'multiple disks matched locator for disk volume; matched disks: [/dev/sdb /dev/sdc]'],
    ['tpm-refuses', 'sealing policy digest does not match, expected 0a1b, got 2c3d'],
    ['tpm-refuses', 'srk name does not match, expected 0a1b, got 2c3d'],
    ['tpm-refuses', 'no signatures matching PCR SHA256 digest found in signature JSON'],
    [
      'manifest-fails',
      'controller failed {"controller": "k8s.ExtraManifestController", "error": "error updating manifests: yaml"}',
    ],
  ],
  'siderolabs/talos 1.14.9 and 1.15.0': [['tpm-lock-waits', 'Waiting for TPM to be locked']],
  'siderolabs/extensions: the `depends` of the services': [
    ['guest-agent-waits', 'Waiting for file "/dev/virtio-ports/org.qemu.guest_agent.0" to exist'],
    ['nvidia-driver', 'Waiting for file "/sys/bus/pci/drivers/nvidia" to exist'],
  ],
  'siderolabs/image-factory': [
    ['extension-not-available', 'official extension "siderolabs/a" is not available for Talos version v1.13.9'],
    ['extension-not-available', 'official overlay "siderolabs/a" is not available for Talos version v1.13.9'],
    ['schematic-unknown', 'schematic ID "0a1b" not found'],
    ['schematic-unknown', 'schematic not found'],
  ],
  "containerd 2.3.5 core/remotes, with Go's errors": [
    [
      'registry-unreachable',
      'failed to do request: Head "https://a.test": dial tcp [fd00::1]:443: connect: network is unreachable',
    ],
    ['registry-unreachable', 'failed to do request: Head "https://a.test": dial tcp: lookup a.test: no such host'],
    [
      'registry-unreachable',
      'failed to do request: Head "https://a.test": read tcp 10.0.4.9:4711->10.0.4.1:443: i/o timeout',
    ],
    ['registry-login', 'unexpected status from HEAD request to https://a.test/v2/b/manifests/1: 401 Unauthorized'],
    ['registry-login', 'unexpected status from HEAD request to https://a.test/v2/b/manifests/1: 403 Forbidden'],
    [
      'registry-rate-limit',
      'unexpected status from HEAD request to https://a.test/v2/b/manifests/1: 429 Too Many Requests',
    ],
    ['registry-rate-limit', 'toomanyrequests: try later'],
    ['installer-moved', 'ghcr.io/siderolabs/installer:v1.14.1: not found'],
  ],
  "Go: net.OpError, and the runtime's check of the processor": [
    ['port-blocked', 'dial tcp 10.0.4.12:2380: i/o timeout'],
    ['kubeprism-refuses', 'dial tcp 127.0.0.1:7445: connect: connection refused'],
    ['kubeprism-refuses', 'dial tcp [::1]:7445: connect: connection refused'],
    [
      'endpoint-without-port',
      'Get "https://10.0.4.100/api?timeout=32s": dial tcp 10.0.4.100:443: connect: connection refused',
    ],
    ['coredns-host-dns', 'read udp 10.244.0.5:4711->169.254.116.108:53: i/o timeout'],
    ['cpu-too-old', 'This program can only be run on AMD64 processors with v2 microarchitecture support.'],
  ],
  'Kubernetes 1.34.3, and its libraries 0.37': [
    ['api-service-down', 'unable to retrieve the complete list of server APIs: metrics.k8s.io/v1beta1'],
    ['api-service-down', 'stale GroupVersion discovery: metrics.k8s.io/v1beta1'],
    ['kubeconfig-expired', 'error: You must be logged in to the server (Unauthorized)'],
    ['node-cordoned', 'w-1   Ready,SchedulingDisabled'],
    ['pod-unschedulable', '0/3 nodes are available'],
    ['gpu-not-offered', '3 Insufficient nvidia.com/gpu'],
    ['gpu-not-offered', '3 Insufficient amd.com/gpu'],
    ['pods-refused', "Error creating: ValidatingAdmissionPolicy 'a' with binding 'b' denied request: no"],
    ['pods-refused', 'failed quota: a: must specify limits.cpu'],
    ['label-refused', 'node "w-1" is not allowed to set the following labels: a'],
    ['kubelet-bad-setting', 'cannot set feature gate A to false, feature is locked to true'],
    ['control-plane-bad-argument', 'cannot set feature gate A to false, feature is locked to true'],
  ],
  "Go's net.OpError, at the ports of Talos and Kubernetes": [
    'connect: connection refused',
    'connect: no route to host',
    'connect: network is unreachable',
    'connect: host is down',
    'i/o timeout',
  ].flatMap((reason) => [
    ['node-down', `transport: Error while dialing: dial tcp 192.168.7.2:50000: ${reason}`] as const,
    ['api-server-down', `Unable to connect to the server: dial tcp [fd00::2]:6443: ${reason}`] as const,
  ]),
  'public reports, in excerpts: siderolabs/talos 8302, 8932, 10990 and 11624': [
    [
      'api-server-down',
      'The connection to the server k8s.test:6443 was refused - did you specify the right host or port?',
    ],
    ['address-overlap', 'service[etcd](Waiting): Waiting for etcd spec'],
    ['dns-fails', 'error serving dns request {"error": "read udp 192.168.7.2:4711->1.1.1.1:53: i/o timeout"}'],
    ['proxy-between-nodes', 'failed to sign API server CSR: Error while dialing: failed to do connect handshake'],
    ['kubeconfig-missing', 'The connection to the server localhost:8080 was refused - did you specify the right host?'],
    [
      'kubeconfig-missing',
      'Get "http://localhost:8080/api?timeout=32s": dial tcp 127.0.0.1:8080: connect: connection refused',
    ],
    ['metrics-unavailable', 'error: Metrics API not available'],
    ['metrics-unavailable', '"Failed to scrape node" err="x509: certificate signed by unknown authority"'],
    [
      'metrics-unavailable',
      'Get "https://192.168.7.2:10250/metrics/resource": x509: cannot validate certificate for 192.168.7.2 because it doesn\'t contain any IP SANs',
    ],
  ],
  'CoreDNS: plugin/reload, and its parser': [
    ['corefile-invalid', 'Corefile changed but reload failed: a'],
    ['corefile-invalid', 'Corefile parse failed: a'],
    ['corefile-invalid', "/etc/coredns/Corefile:3 - Error during parsing: Unknown directive 'a'"],
    ['corefile-invalid', "/etc/coredns/Corefile:3 - Syntax error: Unexpected token 'a'"],
  ],
  'opencontainers/runc libcontainer': [
    ['cilium-capabilities', 'unable to apply caps: operation not permitted'],
    ['cilium-capabilities', "unable to apply caps: can't apply capabilities: operation not permitted"],
  ],
  'containernetworking/plugins bridge': [
    ['pod-range-changed', '"cni0" already has an IP address different from 10.244.1.1/24'],
  ],
  'Linux: the firmware loader, r8169, bnx2, bnx2x and netfilter': [
    ['amd-firmware', 'Direct firmware load for amdgpu/a.bin failed with error -2'],
    ['realtek-firmware', 'Unable to load firmware rtl_nic/rtl8125b-2.fw (-2)'],
    ['realtek-firmware', 'unknown chip XID 688'],
    ['broadcom-firmware', 'Can\'t load firmware file "bnx2/a.fw"'],
    ['broadcom-firmware', "Can't load firmware file bnx2x/a.fw"],
    ['conntrack-full', 'nf_conntrack: table full in netns 1, dropping packet'],
  ],
  'NVIDIA/open-gpu-kernel-modules': [
    ['nvidia-driver', "NVRM: API mismatch: the client 'a' (pid 1)"],
    ['nvidia-driver', 'NVRM: installed in this system is not supported by open'],
    ['nvidia-driver', 'NVRM: installed in this vGPU host system is not supported by'],
  ],
  'proxmox/qemu-server and pve-storage': [
    ['guest-agent-waits', 'QEMU guest agent is not running'],
    ['proxmox-root-only', "only root can set 'args' config"],
    ['proxmox-root-only', "only root can modify 'usb0' config for real devices"],
    ['proxmox-content-type', "storage 'local' is not configured for content-type 'iso'"],
    ['proxmox-content-type', "storage does not support content type 'import'"],
    ['proxmox-content-type', "local:a: content type 'images' is not available on storage 'b'"],
  ],
  "Longhorn's manager": [
    ['iscsi-missing', 'please make sure you have iscsiadm/open-iscsi installed on the host'],
    ['longhorn-disk-broken', "Disk a(/b) on node c is not ready: record diskUUID doesn't match the one on the disk"],
    ['longhorn-disk-full', 'Disk a (/b) on the node c is not schedulable for more replica; d'],
    ['longhorn-node-gone', 'could not delete node a with node ready condition is False, reason is KubernetesNodeGone'],
  ],
  'public reports': REPORTED_MESSAGES.flatMap(({ line, rules }) => rules.map((id) => [id, line] as const)),
  QEMU: [['kvm-missing', 'Could not access KVM kernel module: No such file or directory']],
  glibc: [['cpu-too-old', 'Fatal glibc error: CPU does not support x86-64-v2']],
};

const ROWS = Object.values(MESSAGES).flat();
const rulesFor = (message: string) => explain(message).map(({ id }) => id);

test.each(ROWS)('%s knows the message %s', (id, message) => {
  expect(rulesFor(message)).toContain(id);
});

test('each text that no real program is searched for has a message here, or is marked as assumed', () => {
  const unread = RULES.flatMap((rule) =>
    (rule.texts?.other ?? []).filter((text) => {
      const matches = matcherOf({ ...rule, texts: { other: [text] } });
      return !ROWS.some(([id, message]) => id === rule.id && matches(message));
    }),
  );

  expect(unread).toEqual([]);
});

test('a feature that the NVIDIA driver lacks is no fault of the driver', () => {
  expect(rulesFor('NVRM: Resizable BAR is not supported on this kernel version.')).toEqual([]);
});
