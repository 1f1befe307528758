/** Records on a Node which flags Tailscale has kept from its login against the node's config. Nothing else on the node shows that. */
import * as z from 'zod';
import type { KeptFlags } from '../../catalog/features/tailscale-edits.ts';
import type { KubernetesNode } from '../../kubernetes/port.ts';
import { RECORDS } from '../../kubernetes/records.ts';

const record = z.object({ machineId: z.string().optional(), kept: z.record(z.string(), z.string()) });

/** Returns undefined if the annotation is missing or malformed, or if the machine was installed again, and so has logged in anew. */
export function parseKeptFlags({ annotations, machineId }: KubernetesNode): KeptFlags | undefined {
  const written = annotations[RECORDS.tailscaleKept.name];
  if (written === undefined) return undefined;

  try {
    const parsed = record.parse(JSON.parse(written));
    return parsed.machineId === machineId ? parsed.kept : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a merge patch for the Node. Without flags, it removes the record. */
export function keptFlagsPatch(kept: KeptFlags, machineId: string | undefined) {
  const value = Object.keys(kept).length === 0 ? null : JSON.stringify({ machineId, kept });

  return { metadata: { annotations: { [RECORDS.tailscaleKept.name]: value } } };
}
