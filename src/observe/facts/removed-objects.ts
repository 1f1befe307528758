/** Finds the objects that a Kubernetes upgrade would leave without an API. */

/** Lists the objects of an API resource that the target Kubernetes version no longer serves. */
export interface RemovedObjects {
  /** An example is `podgroups.scheduling.k8s.io/v1alpha2`. */
  readonly resource: string;
  /** The object names, with their namespaces. */
  readonly names: readonly string[];
  /** The Kubernetes minor that removes the resource. */
  readonly minor: string;
  /**
   * The API version that still serves the objects. If set, `names` lists only objects written through the
   * removed version, each with its writer.
   */
  readonly successor?: string;
}
