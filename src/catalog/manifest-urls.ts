/** What the URL of a manifest says about its content. */

/** Published manifests that contain only their own project: no DNS server, and no CRDs of Prometheus or cert-manager. */
const SELF_CONTAINED = /\/(gateway-api|metrics-server|kubelet-serving-cert-approver)\//;

/** True for a URL behind which anything may be. False for the text of an inline manifest. */
export function hasUnknownContent(manifest: string): boolean {
  return /^https?:\/\//.test(manifest) && !SELF_CONTAINED.test(manifest);
}

/** True for a URL of unknown content, unless its name says that it has only CRDs. */
export function mayHaveUnknownWorkloads(manifest: string): boolean {
  return hasUnknownContent(manifest) && !/\bcrds?\b/.test(manifest);
}
