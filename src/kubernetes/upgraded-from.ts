/** Records on a Node which image an upgrade leaves behind. Talos does not report the image that a rollback would boot. */
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

export interface EarlierImage {
  readonly talos: string;
  /** For a custom installer, a digest of its name. */
  readonly schematic?: string;
}

/** Undefined if the annotation is missing or malformed. */
export function parseUpgradedFrom(annotations: Readonly<Record<string, string>>): EarlierImage | undefined {
  const [, talos, schematic] = /^(v\d+\.\d+\.\d+)(?: (\w+))?$/.exec(annotations[RECORDS.upgradedFrom.name] ?? '') ?? [];
  return talos === undefined ? undefined : { talos, ...(schematic !== undefined && { schematic }) };
}

export async function writeUpgradedFrom(
  objects: ObjectServer,
  name: string,
  { talos, schematic = '' }: EarlierImage,
  options: KubernetesCallOptions,
): Promise<void> {
  const annotations = { [RECORDS.upgradedFrom.name]: `${talos} ${schematic}`.trim() };
  await objects.merge({ apiVersion: 'v1', plural: 'nodes', name }, { metadata: { annotations } }, options);
}
