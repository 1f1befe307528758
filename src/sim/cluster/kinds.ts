/** The object kinds that the simulated API server knows, and its discovery endpoints. */

export interface ObjectKind {
  /** The API group and version, such as `apps/v1` or `v1`. */
  readonly apiVersion: string;
  /** The resource name in API paths, such as `daemonsets`. */
  readonly plural: string;
  readonly kind: string;
  readonly isNamespaced: boolean;
  readonly short: readonly string[];
}

const RBAC = 'rbac.authorization.k8s.io/v1';

export const KINDS: readonly ObjectKind[] = [
  clusterScoped('v1', 'nodes', 'Node', 'no'),
  clusterScoped('v1', 'namespaces', 'Namespace', 'ns'),
  inNamespace('v1', 'pods', 'Pod', 'po'),
  inNamespace('v1', 'configmaps', 'ConfigMap', 'cm'),
  inNamespace('v1', 'secrets', 'Secret'),
  inNamespace('v1', 'services', 'Service', 'svc'),
  inNamespace('v1', 'serviceaccounts', 'ServiceAccount', 'sa'),
  inNamespace('v1', 'persistentvolumeclaims', 'PersistentVolumeClaim', 'pvc'),
  clusterScoped('v1', 'persistentvolumes', 'PersistentVolume', 'pv'),
  inNamespace('v1', 'events', 'Event', 'ev'),
  inNamespace('apps/v1', 'daemonsets', 'DaemonSet', 'ds'),
  inNamespace('apps/v1', 'deployments', 'Deployment', 'deploy'),
  inNamespace('apps/v1', 'statefulsets', 'StatefulSet', 'sts'),
  inNamespace('batch/v1', 'jobs', 'Job'),
  inNamespace('batch/v1', 'cronjobs', 'CronJob', 'cj'),
  inNamespace('coordination.k8s.io/v1', 'leases', 'Lease'),
  inNamespace('networking.k8s.io/v1', 'networkpolicies', 'NetworkPolicy', 'netpol'),
  inNamespace('networking.k8s.io/v1', 'ingresses', 'Ingress', 'ing'),
  inNamespace('policy/v1', 'poddisruptionbudgets', 'PodDisruptionBudget', 'pdb'),
  clusterScoped('scheduling.k8s.io/v1', 'priorityclasses', 'PriorityClass', 'pc'),
  clusterScoped('apiextensions.k8s.io/v1', 'customresourcedefinitions', 'CustomResourceDefinition', 'crd'),
  clusterScoped('apiregistration.k8s.io/v1', 'apiservices', 'APIService'),
  clusterScoped('admissionregistration.k8s.io/v1', 'validatingwebhookconfigurations', 'ValidatingWebhookConfiguration'),
  clusterScoped('admissionregistration.k8s.io/v1', 'mutatingwebhookconfigurations', 'MutatingWebhookConfiguration'),
  clusterScoped('certificates.k8s.io/v1', 'certificatesigningrequests', 'CertificateSigningRequest', 'csr'),
  clusterScoped('node.k8s.io/v1', 'runtimeclasses', 'RuntimeClass'),
  clusterScoped('storage.k8s.io/v1', 'storageclasses', 'StorageClass', 'sc'),
  clusterScoped('storage.k8s.io/v1', 'volumeattachments', 'VolumeAttachment'),
  clusterScoped('storage.k8s.io/v1', 'csidrivers', 'CSIDriver'),
  inNamespace('v1', 'endpoints', 'Endpoints', 'ep'),
  inNamespace('v1', 'limitranges', 'LimitRange', 'limits'),
  inNamespace('v1', 'resourcequotas', 'ResourceQuota', 'quota'),
  inNamespace('autoscaling/v2', 'horizontalpodautoscalers', 'HorizontalPodAutoscaler', 'hpa'),
  inNamespace('discovery.k8s.io/v1', 'endpointslices', 'EndpointSlice'),
  clusterScoped('networking.k8s.io/v1', 'ingressclasses', 'IngressClass'),
  clusterScoped('flowcontrol.apiserver.k8s.io/v1', 'flowschemas', 'FlowSchema'),
  clusterScoped('flowcontrol.apiserver.k8s.io/v1', 'prioritylevelconfigurations', 'PriorityLevelConfiguration'),
  clusterScoped('admissionregistration.k8s.io/v1', 'validatingadmissionpolicies', 'ValidatingAdmissionPolicy'),
  clusterScoped(
    'admissionregistration.k8s.io/v1',
    'validatingadmissionpolicybindings',
    'ValidatingAdmissionPolicyBinding',
  ),
  inNamespace(RBAC, 'roles', 'Role'),
  inNamespace(RBAC, 'rolebindings', 'RoleBinding'),
  clusterScoped(RBAC, 'clusterroles', 'ClusterRole'),
  clusterScoped(RBAC, 'clusterrolebindings', 'ClusterRoleBinding'),
  // Served only if metrics-server is installed (`devices.ts`).
  clusterScoped('metrics.k8s.io/v1beta1', 'nodes', 'NodeMetrics'),
  // Served only if Longhorn is installed (`longhorn.ts`).
  inNamespace('longhorn.io/v1beta2', 'nodes', 'Node', 'lhn'),
];

function clusterScoped(apiVersion: string, plural: string, kind: string, ...short: readonly string[]): ObjectKind {
  return { apiVersion, plural, kind, isNamespaced: false, short };
}

function inNamespace(apiVersion: string, plural: string, kind: string, ...short: readonly string[]): ObjectKind {
  return { apiVersion, plural, kind, isNamespaced: true, short };
}

export interface ObjectPath {
  readonly kind: ObjectKind;
  readonly namespace?: string;
  readonly name?: string;
}

/** Parses an API path such as `/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy`. Undefined if the kind is unknown. */
export function parseObjectPath(pathname: string, kinds: readonly ObjectKind[] = KINDS): ObjectPath | undefined {
  const match =
    /^\/(?:api|apis\/([^/]+))\/(v\d+(?:(?:alpha|beta)\d+)?)(?:\/namespaces\/([^/]+)(?=\/))?\/([a-z][a-z0-9]*)(?:\/([^/]+))?$/.exec(
      pathname,
    );
  const [, group, version = '', namespace, plural, name] = match ?? [];
  const apiVersion = group === undefined ? version : `${group}/${version}`;
  const kind = kinds.find((candidate) => candidate.apiVersion === apiVersion && candidate.plural === plural);
  if (kind === undefined) return undefined;

  return { kind, ...(namespace === undefined ? {} : { namespace }), name };
}

/** Serves enough of API discovery for kubectl. Returns undefined for other paths. */
export function answerDiscovery(pathname: string, kinds: readonly ObjectKind[] = KINDS): unknown {
  if (pathname === '/api') return { kind: 'APIVersions', versions: ['v1'], serverAddressByClientCIDRs: [] };

  const versions = [...new Set(kinds.map(({ apiVersion }) => apiVersion))];
  if (pathname === '/apis') return { kind: 'APIGroupList', apiVersion: 'v1', groups: versions.flatMap(groupOf) };

  const groupVersion = versions.find((version) => pathname === (version === 'v1' ? '/api/v1' : `/apis/${version}`));
  if (groupVersion === undefined) return undefined;

  return {
    kind: 'APIResourceList',
    groupVersion,
    resources: kinds
      .filter(({ apiVersion }) => apiVersion === groupVersion)
      .map(({ plural, kind, isNamespaced, short }) => ({
        name: plural,
        singularName: kind.toLowerCase(),
        namespaced: isNamespaced,
        kind,
        verbs: ['create', 'delete', 'get', 'list', 'patch'],
        shortNames: short,
      })),
  };
}

function groupOf(groupVersion: string): readonly unknown[] {
  const [name, version] = groupVersion.split('/');
  if (version === undefined) return [];
  return [{ name, versions: [{ groupVersion, version }], preferredVersion: { groupVersion, version } }];
}
