/**
 * Built-in APIs that a Kubernetes minor no longer serves. From comparing the Go module k8s.io/api of each minor with the one before: types that are
 * gone, or whose `APILifecycleRemoved` has come. Resources that are never stored (reviews) or that only Kubernetes writes (lease candidates) are left out.
 */
import { isAtLeastMinor } from './version.ts';

export interface RemovedResource {
  readonly apiVersion: string;
  readonly plural: string;
  /** The first minor that no longer serves the resource. */
  readonly minor: string;
  /** The API version that still serves the objects. Absent if they become unreadable. */
  readonly successor?: string;
}

type Row = readonly [minor: string, apiVersion: string, plurals: string, successor?: string];

const CLAIMS = 'resourceclaims resourceclaimtemplates resourceslices';
const POLICIES = 'validatingadmissionpolicies validatingadmissionpolicybindings';

const REMOVED_RESOURCES: readonly Row[] = [
  ['1.31', 'resource.k8s.io/v1alpha2', `${CLAIMS} podschedulingcontexts`],
  ['1.31', 'resource.k8s.io/v1alpha2', 'resourceclasses resourceclaimparameters resourceclassparameters'],
  ['1.32', 'admissionregistration.k8s.io/v1alpha1', POLICIES, 'v1'],
  ['1.32', 'flowcontrol.apiserver.k8s.io/v1beta3', 'flowschemas prioritylevelconfigurations', 'v1'],
  ['1.32', 'resource.k8s.io/v1alpha3', 'podschedulingcontexts'],
  ['1.33', 'networking.k8s.io/v1alpha1', 'ipaddresses servicecidrs', 'v1'],
  ['1.34', 'admissionregistration.k8s.io/v1beta1', POLICIES, 'v1'],
  ['1.34', 'resource.k8s.io/v1alpha3', `${CLAIMS} deviceclasses`, 'v1'],
  ['1.35', 'certificates.k8s.io/v1alpha1', 'podcertificaterequests'],
  ['1.35', 'storage.k8s.io/v1alpha1', 'volumeattributesclasses', 'v1'],
  ['1.35', 'storagemigration.k8s.io/v1alpha1', 'storageversionmigrations'],
  ['1.36', 'scheduling.k8s.io/v1alpha1', 'workloads'],
  ['1.37', 'certificates.k8s.io/v1alpha1', 'clustertrustbundles', 'v1'],
  ['1.37', 'networking.k8s.io/v1beta1', 'ipaddresses servicecidrs', 'v1'],
  ['1.37', 'scheduling.k8s.io/v1alpha2', 'workloads podgroups'],
  ['1.37', 'storage.k8s.io/v1beta1', 'volumeattributesclasses', 'v1'],
  ['1.38', 'resource.k8s.io/v1beta1', `${CLAIMS} deviceclasses`, 'v1'],
];

export function removedResources(from: string, to: string): readonly RemovedResource[] {
  return REMOVED_RESOURCES.filter(([minor]) => isAtLeastMinor(to, minor) && !isAtLeastMinor(from, minor)).flatMap(
    ([minor, apiVersion, plurals, successor]) =>
      plurals.split(' ').map((plural) => ({ apiVersion, plural, minor, successor })),
  );
}

const REMOVED_VERSIONS: ReadonlyMap<string, string> = new Map([
  ['resource.k8s.io/v1alpha2', '1.31'],
  ['coordination.k8s.io/v1alpha1', '1.32'],
  ['networking.k8s.io/v1alpha1', '1.34'],
  ['storagemigration.k8s.io/v1alpha1', '1.35'],
  ['autoscaling/v2beta1', '1.36'],
  ['autoscaling/v2beta2', '1.36'],
  ['scheduling.k8s.io/v1alpha1', '1.36'],
  ['scheduling.k8s.io/v1alpha2', '1.37'],
]);

/** The API versions that a `--runtime-config` value enables or disables. */
export function runtimeConfigVersions(value: string): readonly string[] {
  return value.split(',').flatMap((entry) => /^\s*([^/=]+\/[^/=\s]+)/.exec(entry)?.[1] ?? []);
}

/**
 * The minor that removed this API version, or undefined if `kubernetes` still has it. A removed version in `--runtime-config` keeps the API
 * server from starting.
 */
export function apiRemovedIn(apiVersion: string, kubernetes: string): string | undefined {
  const minor = REMOVED_VERSIONS.get(apiVersion);
  return minor !== undefined && isAtLeastMinor(kubernetes, minor) ? minor : undefined;
}
