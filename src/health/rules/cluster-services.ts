/** The rules for the layer between Talos and the workloads. */
import type { Rule } from '../rule.ts';
import { kubespanPeerMissing } from './network/kubespan-peer-missing.ts';
import { manifestObjectMissing } from './objects/manifest-object-missing.ts';
import { noServiceProxy } from './objects/no-service-proxy.ts';
import { permissionMissing } from './objects/permission-missing.ts';
import { controllerIdle } from './objects/controller-idle.ts';
import { controllerDisabled } from './objects/controller-disabled.ts';
import { webhookDown } from './objects/webhook-down.ts';
import { podsRefused } from './objects/pods-refused.ts';
import { apiServiceDown } from './objects/api-service-down.ts';
import { deletionStuck } from './objects/deletion-stuck.ts';
import { dnsServiceBroken } from './objects/dns-service-broken.ts';
import { serviceWithoutEndpoints } from './objects/service-without-endpoints.ts';
import { apiAdvertisedWrongly } from './objects/api-advertised-wrongly.ts';
import { podDnsMismatch } from './objects/pod-dns-mismatch.ts';
import { dnsPolicyBlocks } from './objects/dns-policy-blocks.ts';
import { networkPoliciesIgnored } from './objects/network-policies-ignored.ts';
import { corefileInvalid } from './objects/corefile-invalid.ts';
import { systemPodErrors } from './objects/system-pod-errors.ts';
import { agentSkipsNodes } from './objects/agent-skips-nodes.ts';
import { podStuck } from './objects/pod-stuck.ts';
import { kubeletUnreachable } from './objects/kubelet-unreachable.ts';
import { kubeletHangs } from './objects/kubelet-hangs.ts';
import { kubeletSilent } from './objects/kubelet-silent.ts';
import { nodeTakesNoPods } from './objects/node-takes-no-pods.ts';
import { addressTaken } from './network/address-taken.ts';
import { packetLoss } from './network/packet-loss.ts';
import { kubespanFormerPeer } from './network/kubespan-former-peer.ts';
import { kubespanPeerDown } from './network/kubespan-peer-down.ts';
import { routeDiscards } from './network/route-discards.ts';
import { podRouteMissing } from './traffic/pod-route-missing.ts';
import { forwardingOff } from './traffic/forwarding-off.ts';
import { conntrackFull } from './traffic/conntrack-full.ts';
import { podMtuTooLarge } from './traffic/pod-mtu-too-large.ts';
import { podTrafficFails } from './traffic/pod-traffic-fails.ts';
import { podTransfersStall } from './traffic/pod-transfers-stall.ts';
import { serviceTrafficFails } from './traffic/service-traffic-fails.ts';
import { podDnsFails } from './traffic/pod-dns-fails.ts';
import { podTestFailed } from './traffic/pod-test-failed.ts';
import { upstreamDnsFails } from './traffic/upstream-dns-fails.ts';
import { allNodesTainted } from './kubernetes/all-nodes-tainted.ts';
import { noClusterDns } from './objects/no-cluster-dns.ts';
import { systemPodUnauthorized } from './objects/system-pod-unauthorized.ts';
import { probeNotRun } from './traffic/probe-not-run.ts';
import { podRangeChanged } from './traffic/pod-range-changed.ts';
import { nicHangs } from './network/nic-hangs.ts';
import { kernelRepeatsError } from './machines/kernel-repeats-error.ts';
import { podRepeatsError } from './objects/pod-repeats-error.ts';
import { dnsForwardFails } from './objects/dns-forward-fails.ts';
import { cniConfigLeftOver } from './traffic/cni-config-left-over.ts';
import { storageUnavailable } from './storage/storage-unavailable.ts';
import { storageDegraded } from './storage/storage-degraded.ts';
import { longhornDiskBroken } from './storage/longhorn-disk-broken.ts';
import { longhornDiskFull } from './storage/longhorn-disk-full.ts';
import { longhornNodeGone } from './storage/longhorn-node-gone.ts';
import { diskErrors } from './storage/disk-errors.ts';
import { podsOnDeadNode } from './kubernetes/pods-on-dead-node.ts';
import { nodeOutOfService } from './kubernetes/node-out-of-service.ts';
import { podsNotManaged } from './traffic/pods-not-managed.ts';
import { podTestFails } from './traffic/pod-test-fails.ts';
import { serviceNameWrong } from './traffic/service-name-wrong.ts';

export const CLUSTER_SERVICE_RULES: readonly Rule[] = [
  manifestObjectMissing,
  noServiceProxy,
  permissionMissing,
  controllerIdle,
  controllerDisabled,
  webhookDown,
  podsRefused,
  apiServiceDown,
  deletionStuck,
  dnsServiceBroken,
  serviceWithoutEndpoints,
  apiAdvertisedWrongly,
  podDnsMismatch,
  dnsPolicyBlocks,
  networkPoliciesIgnored,
  corefileInvalid,
  systemPodErrors,
  systemPodUnauthorized,
  noClusterDns,
  allNodesTainted,
  agentSkipsNodes,
  podStuck,
  kubeletUnreachable,
  kubeletHangs,
  kubeletSilent,
  nodeTakesNoPods,
  addressTaken,
  packetLoss,
  kubespanPeerDown,
  kubespanFormerPeer,
  kubespanPeerMissing,
  routeDiscards,
  podRangeChanged,
  podRouteMissing,
  forwardingOff,
  conntrackFull,
  podMtuTooLarge,
  podTrafficFails,
  podTransfersStall,
  serviceTrafficFails,
  podsNotManaged,
  podDnsFails,
  podTestFailed,
  podTestFails,
  upstreamDnsFails,
  serviceNameWrong,
  nicHangs,
  kernelRepeatsError,
  podRepeatsError,
  dnsForwardFails,
  cniConfigLeftOver,
  probeNotRun,
  storageUnavailable,
  storageDegraded,
  longhornDiskBroken,
  longhornDiskFull,
  longhornNodeGone,
  diskErrors,
  podsOnDeadNode,
  nodeOutOfService,
];
