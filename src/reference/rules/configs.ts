/** Rules about patches, and the machine configs that result. */
import type { RuleEntries } from './rule-entry.ts';

export const CONFIG_RULES = {
  'api-server-access': [
    'error or warning',
    "A patch deletes the API server's authentication or authorization config.",
    'Do not delete the document.',
  ],
  'argument-refused': [
    'error or warning',
    'A Kubernetes component does not start with this argument.',
    'Correct or remove it.',
  ],
  'control-plane-setting-on-worker': [
    'warning',
    'A worker has a setting that only control planes use.',
    'Move the patch to a class of control planes.',
  ],
  'cri-config-replaced': [
    'warning',
    "A patch replaces containerd's whole config. After a Talos upgrade, containerd may fail to start with it.",
    'Put only the changed settings into a containerd config fragment.',
  ],
  'cri-fragment': [
    'warning',
    'A patch uses config sections from containerd 1, which containerd 2 ignores.',
    'Use `io.containerd.cri.v1.runtime` and `io.containerd.cri.v1.images`.',
  ],
  'cri-reserved': ['error', 'A patch and a feature write the same containerd file.', 'Keep one.'],
  'duplicate-file': [
    'error or warning',
    "Two patches write the same file. Normally the last patch wins. If the file is containerd's config fragment, the boot fails.",
    'Merge them into one.',
  ],
  'empty-value': [
    'error or warning',
    'An environment variable in a config has no value.',
    'Fill it in, or list it under `literal`.',
  ],
  'etcd-args-differ': [
    'warning',
    'An etcd argument differs between control planes.',
    'Set the argument in a patch that applies to all control planes.',
  ],
  'etcd-argument': ['error or warning', 'etcd does not start with this argument.', 'Correct or remove it.'],
  'eviction-incomplete': [
    'warning',
    '`evictionHard` replaces all kubelet defaults, so some resources have no threshold.',
    'List all thresholds.',
  ],
  'file-operation': [
    'error',
    'A file has an `op` that Talos does not know, so the boot fails.',
    'Use `create`, `append` or `overwrite`.',
  ],
  'file-outside-var': [
    'error',
    'Talos creates files only under `/var`, so the boot fails.',
    'Move it, or use `op: overwrite` for a file that exists.',
  ],
  'hostname-in-patch': [
    'error',
    "A patch sets a host name that differs from the node's name.",
    'Rename the node, or set `hostname: unmanaged`.',
  ],
  'kubelet-config-deleted': [
    'warning',
    'A later patch deletes this KubeletConfig.',
    'Move its settings to `machine.kubelet`.',
  ],
  'kubernetes-image-differs': [
    'warning',
    'A patch pins a Kubernetes component to a version that differs from `kubernetes`.',
    'Make them equal.',
  ],
  'kubernetes-image-tag': [
    'error or warning',
    'The tag of a Kubernetes component’s image is not a version, or is one that this Talos does not support.',
    'Tag it with a supported version.',
  ],
  'manifest-empty': ['warning', 'A manifest file has no objects.', 'Save its content, or remove the reference.'],
  'manifest-invalid': ['error', 'A manifest file has something that is not a Kubernetes object.', 'Fix the file.'],
  'manifest-not-found': [
    'error',
    'A manifest file does not exist.',
    'Fix the path. It is relative to the cluster file.',
  ],
  'manifest-not-yaml': ['error', 'An inline manifest is not valid YAML.', 'Fix its brackets, quotes or indentation.'],
  'manifests-folder-off': [
    'warning',
    'With Talos 1.14 documents, the kubelet runs no static pods from `/etc/kubernetes/manifests`.',
    'Use `machine.pods` or KubeStaticPodConfig.',
  ],
  'newer-than-ichor': [
    'warning',
    'Ichor does not know or does not allow this setting, but the Talos release is newer than Ichor and may accept it. The dry run on the node decides.',
    'Check the spelling against the documentation of that release, then accept the finding.',
  ],
  'patch-encrypted': [
    'error',
    'A patch file is encrypted with SOPS, and Ichor does not decrypt patches.',
    'Replace each secret with `${NAME}`, and add a secret reference under `variables`.',
  ],
  'patch-refused': [
    'error or warning',
    "A patch cannot be applied to the node's config.",
    "Follow the finding's hint.",
  ],
  'patch-repeated': [
    'warning',
    'A node gets the same patch twice, so its list items are doubled.',
    'Keep it at one level: cluster, class or node.',
  ],
  'patch-unknown-key': [
    'error',
    'A patch sets a key that this Talos version does not have.',
    'Fix the key. `ichor config migrate` rewrites older patches.',
  ],
  'patch-unreadable': ['error', 'A patch is not valid YAML, or is not a patch.', 'Fix the marked line.'],
  'patch-without-at': ['error', 'A patch is a file name without `@`.', 'Write `"@file.yaml"`, in quotes.'],
  'registry-never-matches': [
    'warning',
    'No image can match this registry name.',
    'Use the name that the finding suggests.',
  ],
  'registry-tls-over-http': [
    'error',
    'A registry has an `http://` endpoint and TLS settings.',
    'Remove the TLS settings, or use `https://`.',
  ],
  'seccomp-default-off': [
    'warning',
    'Pods no longer get the default seccomp profile.',
    'Set `defaultRuntimeSeccompProfileEnabled` under `machine.kubelet`.',
  ],
  'talos-refuses': [
    'error',
    "Talos' own validation rejects the machine config.",
    'Fix the setting that the finding names.',
  ],
  'talos-warns': [
    'notice',
    "Talos' own validation warns about the machine config.",
    'Usually a field is deprecated. `ichor config migrate` rewrites it.',
  ],
  'unresolved-placeholder': [
    'error or warning',
    'A config has a variable or template expression that nothing fills in.',
    'Define it under `variables`, or list it under `literal`.',
  ],
} as const satisfies RuleEntries;
