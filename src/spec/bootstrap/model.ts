/** The bootstrap chain of the cluster file, with its helmfiles expanded and its paths resolved. */
import type { SecretReference } from '../model.ts';

/** The lists are installed in this order, each from first to last. */
export interface Bootstrap {
  readonly namespaces: readonly BootstrapNamespace[];
  readonly secrets: readonly BootstrapSecrets[];
  readonly referencedSecrets: readonly ReferencedSecret[];
  readonly crds: readonly BootstrapChart[];
  readonly releases: readonly BootstrapChart[];
  /** Present if the lists lack items. Such a chain is neither installed nor removed, and all other commands still work. */
  readonly unreadable?: readonly UnreadableItem[];
}

export interface UnreadableItem {
  readonly why: string;
  readonly path: readonly (string | number)[];
}

export interface BootstrapNamespace {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** A file of Secrets, usually encrypted by SOPS. */
export interface BootstrapSecrets {
  /** Derived from the path as written, so it is the same on every computer. */
  readonly name: string;
  readonly file: string;
  /** The namespace of objects that name none. */
  readonly namespace?: string;
  readonly path: BootstrapChart['path'];
}

/** A Secret that no file holds: each of its values is a reference. */
export interface ReferencedSecret {
  readonly name: string;
  readonly namespace?: string;
  readonly references: Readonly<Record<string, SecretReference>>;
  readonly path: BootstrapChart['path'];
}

/** An item of `crds` or `releases`. Without `chart` and `manifests`, `name` is a HelmRelease or an Application in Git. */
export interface BootstrapChart {
  readonly name: string;
  readonly namespace?: string;
  /** The chart's name in `repository`, an `oci://…` URL, or a local path. */
  readonly chart?: string;
  readonly repository?: string;
  readonly version?: string;
  /** For an item in Git, they override the values there. */
  readonly values?: Readonly<Record<string, unknown>>;
  /** Paths or URLs. Only in `crds`. */
  readonly manifests?: readonly string[];
  /** As written, or recognised by the name. Only in `releases`. */
  readonly provides?: 'cni' | 'flux' | 'argocd';
  /** The helmfile that lists the item. */
  readonly helmfile?: string;
  /** The item's key in the cluster file, such as `['bootstrap', 'releases', 2]`. */
  readonly path: readonly (string | number)[];
}
