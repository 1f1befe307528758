/** Keys of the bootstrap chain. */
import type { KeyEntries } from './key-entry.ts';

const UNTIL_SYNC = 'Once a GitOps tool has synced, Git owns the installed items, and a change waits for a rebuild.';

function chartKeys(list: string): KeyEntries {
  const item = `bootstrap.${list}[]`;
  return {
    [`${item}.name`]: [
      'The name of the release. Without a source, it refers to a HelmRelease or an Application in Git, which gives chart, version and values.',
      'required',
      'coredns',
      'addon',
    ],
    [`${item}.namespace`]: [
      'The namespace of the release. For an item in Git, it selects among several of that name.',
      "as in Git; else kube-system for the CNI, the GitOps tool's usual one, or default",
      'kube-system',
      'addon',
    ],
    [`${item}.chart`]: [
      'A path, an `oci://` URL, or a name in `repository`.',
      'as in Git; with a repository, the name of the item',
      'oci://ghcr.io/coredns/charts/coredns',
      'addon',
    ],
    [`${item}.repository`]: ['The chart repository.', 'none', 'https://charts.jetstack.io', 'addon'],
    [`${item}.version`]: ['The version of the chart.', 'the running version, or the newest', '"1.47.0"', 'addon'],
    [`${item}.values`]: [
      'Helm values: a map, a values file, or a list of both. They override those in Git, and stand in for those that Git lacks.',
      'none',
      'coredns-values.yaml',
      'addon',
    ],
    [`${item}.helmfile`]: [
      'A helmfile, whose `releases` take the place of this item. A release that needs a template is looked up in Git by its name. Another item of that name replaces it.',
      'none',
      'bootstrap/helmfile.yaml',
      'addon',
    ],
  };
}

export const BOOTSTRAP_KEYS: KeyEntries = {
  bootstrap: [
    'What a new cluster gets before GitOps starts: namespaces, Secrets, CRDs, then Helm releases. Paths are relative to this file.',
    'none',
    '{ releases: [cilium, coredns, flux-operator, flux-instance] }',
    'addon',
    UNTIL_SYNC,
  ],
  'bootstrap.namespaces': [
    'Namespaces to create. Those of the Secrets and releases are created anyway.',
    'none',
    '[network, observability]',
    'addon',
  ],
  'bootstrap.namespaces[].name': ['The name.', 'required', 'storage', 'addon'],
  'bootstrap.namespaces[].labels': [
    'Its labels.',
    'none',
    '{ pod-security.kubernetes.io/enforce: privileged }',
    'addon',
  ],
  'bootstrap.secrets': [
    'Files of Kubernetes Secrets, encrypted by SOPS for your age key. They may hold ConfigMaps too. An item with `name` and `data` is a Secret whose values are references.',
    'none',
    '[bootstrap/sops-age.sops.yaml]',
    'addon',
  ],
  'bootstrap.secrets[].file': ['The path.', 'required', 'bootstrap/token.sops.yaml', 'addon'],
  'bootstrap.secrets[].name': ['The name of the Secret that `data` fills.', 'required', 'onepassword', 'addon'],
  'bootstrap.secrets[].data': [
    'A reference for each key of the Secret.',
    'required',
    '{ token: { exec: [op, read, "op://home/connect/token"] } }',
    'addon',
  ],
  'bootstrap.secrets[].namespace': [
    'The namespace of objects that specify none.',
    'that of the GitOps tool, or default',
    'external-secrets',
    'addon',
  ],
  'bootstrap.crds': [
    'Charts or manifests of which only the CRDs are applied, before any release.',
    'none',
    '[envoy-gateway, { helmfile: bootstrap/crds.yaml }]',
    'addon',
  ],
  ...chartKeys('crds'),
  'bootstrap.crds[].manifests': [
    'Paths or URLs, instead of a chart. `VERSION` in them is replaced by `version`.',
    'none',
    '[gateway-api.yaml]',
    'addon',
  ],
  'bootstrap.releases': [
    'Helm releases in order. Each is ready before the next begins. The CNI of `network.cni` comes first, unless the list includes it.',
    'none',
    '[cilium, coredns]',
    'addon',
  ],
  ...chartKeys('releases'),
  'bootstrap.releases[].provides': [
    'Marks the release as the CNI, which Ichor then tests, or as the GitOps tool, which Ichor then does not install separately.',
    'recognised by the name of the release or its chart',
    'cni',
    'addon',
  ],
};
