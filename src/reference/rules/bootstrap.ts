/** Rules about the bootstrap chain and the GitOps repository. */
import type { RuleEntries } from './rule-entry.ts';

export const BOOTSTRAP_RULES = {
  'bootstrap-item': ['error', 'An item of `bootstrap` has no source, or is defined twice.', 'Follow the hint.'],
  'bootstrap-unreadable': [
    'warning',
    'A Secret file of the chain is missing, or Ichor cannot read a helmfile.',
    'Correct the path or the file, or list the releases in `bootstrap`.',
    { breaks: ['bootstrap'] },
  ],
  'bootstrap-secret-in-clear': [
    'warning',
    'A Secret of the chain is not encrypted, and Git does not ignore its file. A run that would install it on real machines stops.',
    'Encrypt the file with SOPS, or have Git ignore it.',
    'in-plan',
  ],
  'git-file-unreadable': [
    'warning or notice',
    'A file of the GitOps checkout is not valid YAML or not readable text. It is a warning if the chain or the CNI needs that file, or Flux fails on it.',
    'Correct the file at the given line.',
    'in-plan',
  ],
  'git-path-missing': [
    'warning or notice',
    'The cluster file, a kustomization, a Flux Kustomization or an Application refers to a path that the repository lacks.',
    'Correct the path, or add the missing file or directory.',
    'in-plan',
  ],
  'git-object-identity': [
    'warning or notice',
    'Kustomize refuses a resource: it has no `kind` or no `metadata.name`, or another one has the same identity.',
    'Correct the object, or take the file out of the resources.',
    'in-plan',
  ],
  'git-host-port': [
    'warning or notice',
    'Cilium does not serve a host port of the repository. It is a notice if only some addresses, such as the VIP, do not answer.',
    'Give Cilium `cni.chainingMode: portmap` beside kube-proxy, or `nodePort.addresses` without it.',
    'in-plan',
  ],
  'git-cycle': [
    'warning or notice',
    'Directories of the repository include each other, or Flux Kustomizations wait for each other.',
    'Remove one of the entries.',
    'in-plan',
  ],
  'git-secret-locked': [
    'warning or notice',
    "A Secret in Git is not encrypted for Flux's age key, or its Kustomization has no `decryption`.",
    'Follow the hint.',
    'in-plan',
  ],
  'git-key-missing': [
    'notice',
    'Flux decrypts with a Secret that a new cluster would not get.',
    'Add its file to `bootstrap.secrets`, or set `gitops.flux.ageKey`.',
  ],
  'git-operator-with-objects': [
    'notice',
    "One Flux Kustomization has an operator's chart and an object of its kinds. That works only where the CRD exists already.",
    'Give the objects a Kustomization of their own, with `dependsOn`.',
  ],
  'git-not-checked': [
    'notice',
    'The checkout cannot be read or built, or this command cannot open a key or a Secret that its check needs.',
    'Follow the hint.',
  ],
  'git-kind-encrypted': [
    'notice',
    'SOPS has encrypted the `kind` of an object that Flux deploys.',
    "Encrypt only `data` and `stringData`, and include Flux's key.",
  ],
  'helmfile-values-missing': [
    'notice',
    'A release of a helmfile refers to a values file that does not exist, so Ichor takes the release from Git.',
    'Correct the path.',
    { mattersTo: ['bootstrap'] },
  ],
  'helmfile-hooks': [
    'notice',
    'A release of a helmfile has `hooks`, which Ichor does not run.',
    'Put the objects that a hook applies into Git, or into a chart.',
    { mattersTo: ['bootstrap'] },
  ],
} as const satisfies RuleEntries;

/** Rules that take Git, Helm or the cluster. `check` has only what stand-ins for the charts show, as notices. */
export const BOOTSTRAP_RUN_RULES = {
  'bootstrap-needs-crds': [
    'warning',
    'An item of the chain has a kind whose CRD nothing before it installs, or an item of `crds` has no CRD.',
    'Add the CRD to `bootstrap.crds`.',
    { breaks: ['addon-install', 'addon-update'] },
  ],
  'bootstrap-without-dns': [
    'warning',
    "Neither Talos nor the chain has a DNS Service at the kubelet's `clusterDNS`, so the GitOps tool cannot sync.",
    'Add your DNS chart to `bootstrap.releases`, and give its Service that address.',
    { breaks: ['addon-install'] },
  ],
  'bootstrap-fails': [
    'warning',
    'An item of the chain cannot be decrypted, is not in Git, is refused by its chart, or has pods, a Service or a sync that cannot start.',
    'Follow the hint.',
    { breaks: ['addon-install', 'addon-update'] },
  ],
  'bootstrap-not-rendered': [
    'warning',
    'The chain could not be checked, because Helm is missing or a source did not answer.',
    'Fix the cause, or rebuild with `--confirm skip:bootstrap-check`.',
    'in-plan',
  ],
  'gitops-not-pushed': [
    'warning',
    'The plan installs the GitOps tool, but the checkout has no commit or no remote, or has changes that are not pushed.',
    'Commit and push.',
    'in-plan',
  ],
  'gitops-credential': [
    'warning',
    'A token or key under `gitops` cannot work, such as a public key in place of the private one. An installed tool keeps its value, and an install fails.',
    'Follow the hint.',
    'in-plan',
  ],
  'gitops-placeholder': [
    'warning',
    "The plan installs the GitOps tool, but a Secret of the chain or the repository's URL is still that of the example.",
    'Enter your own values.',
    'in-plan',
  ],
  'bootstrap-left-to-git': [
    'notice',
    'Git owns an item of the chain, so its entry in the file takes effect at the next rebuild.',
    'Change the running cluster in Git.',
  ],
} as const satisfies RuleEntries;
