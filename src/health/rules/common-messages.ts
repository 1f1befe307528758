/** Rules that explain the common messages of talosctl, Kubernetes, Flux and Helm. They examine no cluster. */
import type { Rule } from '../rule.ts';
import { talosconfigMismatch } from './access/talosconfig-mismatch.ts';
import { talosconfigMissing } from './access/talosconfig-missing.ts';
import { kubeconfigMissing } from './access/kubeconfig-missing.ts';
import { talosVersionUnsupported } from './access/talos-version-unsupported.ts';
import { imageDamaged } from './images/image-damaged.ts';
import { jsonPatchRefused } from './config/json-patch-refused.ts';
import { installDiskUnset } from './config/install-disk-unset.ts';
import { kernelArgumentsConflict } from './config/kernel-arguments-conflict.ts';
import { fileOutsideVar } from './config/file-outside-var.ts';
import { etcdBlocksUpgrade } from './etcd/etcd-blocks-upgrade.ts';
import { etcdClocksDiffer } from './etcd/etcd-clocks-differ.ts';
import { taintRefused } from './kubernetes/taint-refused.ts';
import { hostPathReadOnly } from './kubernetes/host-path-read-only.ts';
import { flannelNotStarted } from './kubernetes/flannel-not-started.ts';
import { metricsUnavailable } from './kubernetes/metrics-unavailable.ts';
import { proxyBetweenNodes } from './network/proxy-between-nodes.ts';
import { claimUnbound } from './storage/claim-unbound.ts';
import { gitLoginRefused } from './delivery/git-login-refused.ts';
import { gitHostKey } from './delivery/git-host-key.ts';
import { fluxCannotDecrypt } from './delivery/flux-cannot-decrypt.ts';
import { kindUnknown } from './delivery/kind-unknown.ts';
import { fluxPathMissing } from './delivery/flux-path-missing.ts';
import { fluxSubstitutionFails } from './delivery/flux-substitution-fails.ts';
import { fieldUnknown } from './delivery/field-unknown.ts';
import { fieldImmutable } from './delivery/field-immutable.ts';
import { helmReleasePending } from './delivery/helm-release-pending.ts';
import { helmNeverDeployed } from './delivery/helm-never-deployed.ts';
import { helmReleaseTooLarge } from './delivery/helm-release-too-large.ts';
import { helmValueMissing } from './delivery/helm-value-missing.ts';
import { etcdDataLost } from './etcd/etcd-data-lost.ts';
import { etcdRequestTooLarge } from './etcd/etcd-request-too-large.ts';
import { etcdLearnerRefuses } from './etcd/etcd-learner-refuses.ts';
import { chartMovedToOci } from './delivery/chart-moved-to-oci.ts';
import { fluxArtifactMissing } from './delivery/flux-artifact-missing.ts';
import { helmObjectUnowned } from './delivery/helm-object-unowned.ts';

export const COMMON_MESSAGE_RULES: readonly Rule[] = [
  talosconfigMismatch,
  talosconfigMissing,
  kubeconfigMissing,
  talosVersionUnsupported,
  imageDamaged,
  jsonPatchRefused,
  installDiskUnset,
  kernelArgumentsConflict,
  fileOutsideVar,
  etcdBlocksUpgrade,
  etcdClocksDiffer,
  taintRefused,
  hostPathReadOnly,
  flannelNotStarted,
  metricsUnavailable,
  proxyBetweenNodes,
  claimUnbound,
  gitLoginRefused,
  gitHostKey,
  fluxCannotDecrypt,
  kindUnknown,
  fluxPathMissing,
  fluxSubstitutionFails,
  fieldUnknown,
  fieldImmutable,
  helmReleasePending,
  helmNeverDeployed,
  helmReleaseTooLarge,
  helmValueMissing,
  etcdDataLost,
  etcdRequestTooLarge,
  etcdLearnerRefuses,
  chartMovedToOci,
  fluxArtifactMissing,
  helmObjectUnowned,
];
