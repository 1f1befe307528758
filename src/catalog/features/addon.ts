/** Describes a feature's in-cluster add-on: what `install` deploys, how it is tested, and what must precede its removal. */
import { isRecord, listField, textField, withoutUndefined } from '../../base/record.ts';
import type { FeatureDocument, FeatureOptions, FeatureUse } from './feature.ts';
import type { KubernetesName } from '../../base/kubernetes-name.ts';

export interface FeatureAddon {
  /** The upstream chart, fetched at install time. */
  readonly chart?: FeatureChart;
  /** Addresses of published manifests; `VERSION` in them stands for the version. */
  readonly manifests?: readonly string[];
  /** The version of the chart, manifests or image. Absent if the add-on only runs a test. */
  readonly version?: string;
  /** The default namespace of the objects. */
  readonly namespace: string;
  /** A namespace hard-coded in the manifests. Its objects are moved to `namespace`. */
  readonly movedFrom?: string;
  /** The nodes that run and test the add-on. Default: all nodes with the feature. */
  readonly nodes?: readonly string[];
  /** The pods need host access, so the namespace gets the privileged pod security level. */
  readonly isPrivileged?: boolean;
  /** The add-on is installed as soon as the first API server answers. */
  readonly needsNoNetwork?: boolean;
  /** Patches for objects in the manifests, matched by kind and name. Maps are merged. */
  readonly changes?: readonly FeatureDocument[];
  readonly objects?: readonly FeatureDocument[];
  /** Secrets to create in the add-on's namespace. */
  readonly secrets?: readonly FeatureSecretObject[];
  /** The smoke test that shows that the installed add-on works. */
  readonly proof: FeatureProof;
}

export interface FeatureChart {
  /** `oci://…`, or a name in the repository. */
  readonly name: string;
  readonly repository?: string;
  readonly release: string;
  readonly values?: FeatureDocument;
}

export interface FeatureSecretObject {
  readonly name: string;
  /**
   * Options as written in the cluster file. References are resolved when the Secret is applied. Maps and lists become JSON. A key whose
   * value is undefined keeps what the cluster has.
   */
  readonly data: FeatureDocument;
  /** Further values, read from the environment when the Secret is applied. They are not part of the digest, so all computers get the same plan. */
  readonly fromEnvironment?: (env: Readonly<Record<string, string | undefined>>) => Readonly<Record<string, string>>;
}

export type FeatureProof =
  /** The test passes if the Kubernetes API lists one object of this resource type per node. */
  | { readonly what: string; readonly apiVersion: string; readonly plural: string }
  /** A single pod, given as a template with `metadata` and `spec`, must succeed. */
  | { readonly what: string; readonly namespace: string; readonly pod: FeatureDocument }
  /** Each node has its own pod, and all must succeed. The first one runs before the others. */
  | {
      readonly what: string;
      readonly namespace: string;
      readonly pods: readonly { readonly node: KubernetesName; readonly spec: FeatureDocument }[];
    }
  /** Pods run in sequence on each node with the feature, and all must succeed. */
  | {
      readonly what: string;
      /**
       * BusyBox scripts for `sh -c`. A failing script's output is shown to the user. Text written to /dev/termination-log reaches the next
       * script as $EARLIER.
       */
      readonly scripts: readonly string[];
      /** Extra fields for the pod spec. */
      readonly spec?: FeatureDocument;
      /** Extra fields for the container. */
      readonly container?: FeatureDocument;
      /** The StorageClass of a volume that every pod mounts at /data. */
      readonly storageClass?: string;
      /** Node groups for testing that a volume moves: each pod runs on the next node of its group. If absent, all pods run on one node. */
      readonly moves?: readonly (readonly KubernetesName[])[];
    };

/** Prerequisites for removing an add-on's objects from the cluster. */
export interface FeatureRemoval {
  /** The add-on is not removed while volumes of this provisioner exist, in any StorageClass. */
  readonly provisioner?: string;
  /** Objects applied first, to confirm to the add-on that the removal is intended. */
  readonly objects?: readonly FeatureDocument[];
}

/** The `install` options from the cluster file. */
export interface AddonInstallOptions {
  readonly version?: string;
  /** Overrides the catalogue's chart or manifests. */
  readonly chart?: string;
  readonly repository?: string;
  readonly manifests?: readonly string[];
  /** Chart values, which override the defaults. */
  readonly values?: FeatureDocument;
}

/** Returns undefined if Ichor is not asked to install the add-on. */
export function addonInstallOptions({ install }: FeatureOptions): AddonInstallOptions | undefined {
  if (install === true) return {};
  if (!isRecord(install)) return undefined;

  const { values } = install;
  const manifests = listField(install, 'manifests').filter((place) => typeof place === 'string');

  return withoutUndefined({
    version: textField(install, 'version'),
    chart: textField(install, 'chart'),
    repository: textField(install, 'repository'),
    manifests: manifests.length === 0 ? undefined : manifests,
    values: isRecord(values) ? values : undefined,
  });
}

/** Persistence test for a volume at /data: the second pod reads the file that the first wrote. */
export const PERSISTENCE_TEST: readonly string[] = [
  'echo kept > /data/ichor && sync',
  'grep -q kept /data/ichor || { echo "the file of the pod before is gone"; exit 1; }',
];

/** Keeps a workload on the feature's nodes. It tolerates every taint, because nodes with special hardware often have one. */
export function featurePlacement(uses: readonly FeatureUse[]): FeatureDocument {
  const values = uses.map(({ node }) => node.kubernetesName);
  const term = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }] };
  return {
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] } } },
    tolerations: [{ operator: 'Exists' }],
  };
}
