/** The parts of an add-on of the cluster, as the cluster file describes it. Nothing is fetched or rendered here. */
import type { FeatureSecretObject } from '../catalog/features/addon.ts';
import type { Manifest } from '../kubernetes/port.ts';
import type { Proof } from '../kubernetes/addons/proof.ts';
import type { Fields } from '../base/record.ts';
import type { SecretReference } from '../spec/model.ts';

export interface Recipe {
  /** `cni`, `gitops`, or the feature that it belongs to. */
  readonly name: string;
  /** `cilium`, `argocd`. */
  readonly product: string;
  /** `Cilium` */
  readonly title: string;
  /** The version in the file; absent: an installed version stays, and the first install takes `latest`. */
  readonly version?: string;
  /** The newest version that this Ichor knows to fit the cluster. */
  readonly latest?: string;
  /** What the cluster file itself says, without Ichor's defaults. */
  readonly written?: { readonly version?: string; readonly values?: Fields };
  readonly source: ChartSource | FileSource;
  /** In place of `source`, where that depends on the version. It is not part of the digest: a new Ichor alone restarts nothing by it. */
  readonly sourceFor?: (version: string) => ChartSource;
  /** Kinds without which the chart leaves something out, as `group/version/Kind`, each with the warning for a cluster that lacks it. */
  readonly usesKinds?: Readonly<Record<string, string>>;
  /** The field manager of its own operator, which writes defaults into Ichor's objects. */
  readonly defaultedBy?: string;
  /** Digests of the files of `source` that are beside the cluster file. */
  readonly contents?: readonly string[];
  /** Objects that Ichor adds by itself. */
  readonly objects: readonly Manifest[];
  readonly secrets?: readonly SecretRecipe[];
  /** The next steps for the user, once it runs. */
  readonly next?: string;
  readonly proof?: RecipeProof;
  /** Objects that the cluster has already are not changed, and none belongs to Ichor afterwards. */
  readonly onlyMissing?: true;
  /** It comes as soon as the first API server answers, and is tried once pods have a network. */
  readonly needsNoNetwork?: true;
}

/** How a test shows that the add-on works. */
export interface RecipeProof {
  /** As a statement: `pods reach one another over TCP`. */
  readonly what: string;
  /** Where it is tried; absent: on every node that is Ready. */
  readonly nodes?: readonly string[];
  of(nodes: readonly string[]): Proof;
}

/** A Secret whose values are looked up when it is applied. */
export interface SecretRecipe extends Pick<FeatureSecretObject, 'fromEnvironment'> {
  readonly namespace: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly text: Readonly<Record<string, string>>;
  readonly references: Readonly<Record<string, SecretReference>>;
  /** Makes it an image pull secret for this registry, out of its keys `username` and `password`. */
  readonly registry?: string;
  /** Keys whose values are made once, and then stay. */
  readonly passwords: readonly string[];
  /** As the cluster file has them: references to secrets may stand anywhere in them. Maps and lists become JSON. */
  readonly data?: Fields;
  /** The cluster file: paths of references in `data` are relative to its folder. */
  readonly file?: string;
}

export interface ChartSource {
  readonly kind: 'chart';
  /** Name in the repository, `oci://…`, or a path. */
  readonly chart: string;
  readonly repository?: string;
  readonly release: string;
  readonly namespace: string;
  /** Where Helm's own Secret of the release is; default: in `namespace`. */
  readonly storage?: string;
  readonly values: Readonly<Record<string, unknown>>;
}

export interface FileSource {
  readonly kind: 'files';
  /** Paths and addresses; `VERSION` in them is replaced by the version. */
  readonly places: readonly string[];
  /** For objects that name none. */
  readonly namespace: string;
  /** A namespace that the files name: what they put there goes into `namespace`. */
  readonly movedFrom?: string;
  /** Additional fields for objects in the files, found by kind and name; maps merge. */
  readonly changes?: readonly Manifest[];
}

/** True for the user's own manifests without a `version`. Only their workloads show which version they install. */
export function hasUnversionedManifests({ version, source }: Recipe): boolean {
  return version === undefined && source.kind === 'files' && !source.places.some((place) => place.includes('VERSION'));
}
