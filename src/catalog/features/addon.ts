/** The part of a feature that runs in the cluster, as data: what `install` puts there, how it is tried, and what must happen before it goes. */
import { isRecord, listField, optional, textField } from '../../base/record.ts';
import type { FeatureDocument, FeatureOptions, FeatureUse } from './feature.ts';

export interface FeatureAddon {
  /** Of its own project, fetched when it is installed. */
  readonly chart?: FeatureChart;
  /** Addresses of published manifests; `VERSION` in them stands for the version. */
  readonly manifests?: readonly string[];
  /** Of the chart, the manifests or the image; absent where nothing is installed but tried. */
  readonly version?: string;
  /** Of objects that name none. */
  readonly namespace: string;
  /** A namespace that the manifests name themselves: what they put there goes into `namespace`. */
  readonly movedFrom?: string;
  /** Where it runs and is tried; absent: on all nodes of the feature. */
  readonly nodes?: readonly string[];
  /** Its pods reach into their nodes: the namespace is made with the pod security level for that. */
  readonly isPrivileged?: boolean;
  /** It comes as soon as the first API server answers. */
  readonly needsNoNetwork?: boolean;
  /** Fields for objects of the manifests, found by kind and name; maps merge. */
  readonly changes?: readonly FeatureDocument[];
  readonly objects?: readonly FeatureDocument[];
  /** In its namespace. */
  readonly secrets?: readonly FeatureSecretObject[];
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
  /** Options as they stand in the file: a reference is looked up when the Secret is applied. Maps and lists become JSON. */
  readonly data: FeatureDocument;
  /** Further values, read from the environment when the Secret is applied. They are not part of the digest, so all computers get the same plan. */
  readonly fromEnvironment?: (env: Readonly<Record<string, string | undefined>>) => Readonly<Record<string, string>>;
}

export type FeatureProof =
  /** The API lists one for each node. */
  | { readonly what: string; readonly apiVersion: string; readonly plural: string }
  /** One pod of the add-on's own, as a template with `metadata` and `spec`, has to succeed. */
  | { readonly what: string; readonly namespace: string; readonly pod: FeatureDocument }
  /** On each node of the feature, one pod after another; each has to succeed. */
  | {
      readonly what: string;
      /**
       * For `sh -c`, with BusyBox’ programs. What a script prints before it fails is the reason that people read. What the pods of one script write
       * to /dev/termination-log is in $EARLIER of the next.
       */
      readonly scripts: readonly string[];
      /** Of the pods. */
      readonly spec?: FeatureDocument;
      /** Of their containers. */
      readonly container?: FeatureDocument;
      /** Under /data of all of them. */
      readonly storageClass?: string;
      /** Groups of nodes: each later pod runs on the next node of its group, and its volume has to follow. Absent: all on the same node. */
      readonly moves?: readonly (readonly string[])[];
    };

/** What has to happen in the cluster before the objects of an add-on are removed. */
export interface FeatureRemoval {
  /** It stays in the cluster while there are volumes of this provisioner, of any StorageClass. */
  readonly provisioner?: string;
  /** Applied first: how the program is told that its removal is meant. */
  readonly objects?: readonly FeatureDocument[];
}

/** What the file says under `install`. */
export interface InstallWants {
  readonly version?: string;
  /** In place of the chart or the manifests of the catalogue. */
  readonly chart?: string;
  readonly repository?: string;
  readonly manifests?: readonly string[];
  /** For the chart; they win. */
  readonly values?: FeatureDocument;
}

/** Undefined where the part in the cluster is left to others. */
export function installWants({ install }: FeatureOptions): InstallWants | undefined {
  if (install === true) return {};
  if (!isRecord(install)) return undefined;
  const { values } = install;
  const manifests = listField(install, 'manifests').filter((place) => typeof place === 'string');
  return {
    ...optional('version', textField(install, 'version')),
    ...optional('chart', textField(install, 'chart')),
    ...optional('repository', textField(install, 'repository')),
    ...(manifests.length === 0 ? {} : { manifests }),
    ...(isRecord(values) ? { values } : {}),
  };
}

/** Of a volume under /data: the second pod finds what the first has written. */
export const KEEPS_A_FILE: readonly string[] = [
  'echo kept > /data/ichor && sync',
  'grep -q kept /data/ichor || { echo "the file of the pod before is gone"; exit 1; }',
];

/** Keeps a workload on the feature's nodes. It tolerates every taint, because nodes with special hardware often have one. */
export function onNodesOf(uses: readonly FeatureUse[]): FeatureDocument {
  const values = uses.map(({ node }) => node.name);
  const term = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }] };
  return {
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] } } },
    tolerations: [{ operator: 'Exists' }],
  };
}
