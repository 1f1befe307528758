/** A recipe describes an add-on as the cluster file configures it. Nothing is fetched or rendered here. */
import type { FeatureSecretObject } from '../catalog/features/addon.ts';
import type { Manifest } from '../kubernetes/port.ts';
import type { Proof } from '../kubernetes/addons/proof.ts';
import type { Fields } from '../base/record.ts';
import type { SecretReference } from '../spec/model.ts';

export interface Recipe {
  /** `cni`, `gitops`, or the name of the add-on's feature. */
  readonly name: string;
  /** The product's id, such as `cilium` or `argocd`. */
  readonly product: string;
  /** The display name, such as `Cilium`. */
  readonly title: string;
  /** The version pinned in the cluster file. If absent, an installed version is kept, and a first install uses `latest`. */
  readonly version?: string;
  /** The newest version that this Ichor knows to fit the cluster. */
  readonly latest?: string;
  /** The settings as written in the cluster file, without Ichor's defaults. */
  readonly written?: {
    readonly version?: string;
    readonly values?: Fields;
    readonly mirror?: object;
    readonly release?: string;
  };
  readonly source: ChartSource | FileSource;
  /** Replaces `source` if the source depends on the version. Excluded from the digest, so that upgrading Ichor restarts nothing. */
  readonly sourceFor?: (version: string) => ChartSource;
  /**
   * Stands for `source` in the digest. It has every value that Ichor adds only sometimes, so that the recorded digest stays valid when such
   * a value comes or goes. The comparison with the release finds that change.
   */
  readonly digestedSource?: ChartSource;
  /** Values that a running release keeps if it has them, since dropping them would restart its pods for nothing. `source` overrides them. */
  readonly keptValues?: Fields;
  /** Values that only a first install gets, at the versions that need them, and then keeps. Excluded from the digest. `source` overrides them. */
  readonly firstValues?: { readonly values: Fields; isFor(version: string): boolean };
  /** The field manager of the add-on's operator, which writes defaults into Ichor's objects. */
  readonly defaultedBy?: string;
  /** The cluster file's folder, with which the recipe's local paths begin. */
  readonly folder?: string;
  /** Digests of the local files that `source` refers to. */
  readonly contents?: readonly string[];
  /** Objects that Ichor adds by itself. */
  readonly objects: readonly Manifest[];
  readonly secrets?: readonly SecretRecipe[];
  /** The next steps for the user, once the add-on runs. */
  readonly next?: string;
  readonly proof?: RecipeProof;
  /** Only create missing objects. Ichor owns none of them afterwards. */
  readonly onlyMissing?: true;
  /** Install as soon as the first API server answers, and test once pods have a network. */
  readonly needsNoNetwork?: true;
  /** The add-ons before this one in the bootstrap chain. Absent outside a chain. */
  readonly follows?: readonly string[];
  /** Present if `bootstrap` defines the add-on. */
  readonly item?: ChainItem;
  /** A release of the chain brings the GitOps tool, so this add-on has only its credentials and sync objects. */
  readonly onlySyncs?: true;
}

/** What a chart is for in the bootstrap chain. Of a `crds` chart, only the CRDs are applied. */
export type ChartRole = 'crds' | 'cni' | 'flux' | 'argocd' | 'other';

export interface ChainItem {
  readonly role: ChartRole | 'namespaces' | 'secrets';
  /** Its key in the cluster file. */
  readonly path: readonly (string | number)[];
  readonly helmfile?: string;
  /** The recipe's `source` is empty until `GitItems` completes it. */
  readonly inGit?: GitReference;
}

/** Names a HelmRelease or an Application. `values` override those in Git. */
export interface GitReference {
  readonly name: string;
  readonly namespace?: string;
  readonly values?: Fields;
}

/** The test that verifies that the add-on works. */
export interface RecipeProof {
  /** The statement that the test proves: `pods reach one another over TCP`. */
  readonly what: string;
  /** The nodes to test. Default: every Ready node. */
  readonly nodes?: readonly string[];
  /** Absent for the CNI, which the pod probe tests. */
  of?(nodes: readonly string[]): Proof;
}

/** A Secret whose values are looked up when it is applied. */
export interface SecretRecipe extends Pick<FeatureSecretObject, 'fromEnvironment'> {
  readonly namespace: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly text: Readonly<Record<string, string>>;
  readonly references: Readonly<Record<string, SecretReference>>;
  /** If set, the Secret is an image pull secret for this registry, built from the keys `username` and `password`. */
  readonly registry?: string;
  /** Keys whose values are generated once and then kept. */
  readonly passwords: readonly string[];
  /** Values as written in the cluster file, with secret references at any depth. Maps and lists become JSON. */
  readonly data?: Fields;
  /** The cluster file: paths of references in `data` are relative to its folder. */
  readonly file?: string;
}

export interface ChartSource {
  readonly kind: 'chart';
  /** The chart's name in `repository`, an `oci://…` URL, or a local path. */
  readonly chart: string;
  readonly repository?: string;
  readonly release: string;
  readonly namespace: string;
  /** The namespace of Helm's release Secret. Default: `namespace`. */
  readonly storage?: string;
  /** Set in the bootstrap chain. A simulation chooses the chart's stand-in by it. */
  readonly role?: ChartRole;
  readonly values: Readonly<Record<string, unknown>>;
}

export interface FileSource {
  readonly kind: 'files';
  /** Paths or URLs. `VERSION` in them is replaced by the version. */
  readonly places: readonly string[];
  /** The default for objects without a namespace. */
  readonly namespace: string;
  /** Objects that the files put in this namespace are moved to `namespace`. */
  readonly movedFrom?: string;
  /** Additional fields for objects in the files, found by kind and name; maps merge. */
  readonly changes?: readonly Manifest[];
}

/** True for the user's own manifests without a `version`. Only their workloads show which version they install. */
export function hasUnversionedManifests({ version, source }: Recipe): boolean {
  return version === undefined && source.kind === 'files' && !source.places.some((place) => place.includes('VERSION'));
}

export function installsRelease({ source, item }: Recipe): boolean {
  return source.kind === 'chart' && item?.role !== 'crds';
}

/** True for the namespaces, Secrets and CRDs of the bootstrap chain. */
export function runsNoPods({ item }: Recipe): boolean {
  return ['namespaces', 'secrets', 'crds'].includes(item?.role ?? '');
}
