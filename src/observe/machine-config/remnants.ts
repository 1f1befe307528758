/** What other programs would keep of a node's running config, once it has the wanted one. */
import type { TailscaleEdit } from '../../catalog/features/tailscale-edits.ts';
import type { ConfigDifference } from './diff.ts';
import { isInlineManifestChange } from './inert-differences.ts';
import { leftObjects, type LeftObject } from './removed-manifests.ts';
import { tailscaleEditIn } from './tailscale-state.ts';

export interface Remnants {
  /** The objects of the running inline manifests that the wanted ones no longer have. */
  readonly leftObjects?: readonly LeftObject[];
  /** What Tailscale would not take from the wanted config. */
  readonly tailscale?: TailscaleEdit;
}

export function remnantsOf(running: string, wanted: string, differences: readonly ConfigDifference[]): Remnants {
  return {
    leftObjects: differences.some(isInlineManifestChange) ? leftObjects(running, wanted) : undefined,
    tailscale: tailscaleEditIn(running, wanted),
  };
}
