/** Finds existing matchbox groups that select the same machine as an exported group. matchbox would use only one of the two. */
import { isRecord } from '../../spec/patch-facts.ts';

export interface SharedMachine {
  /** The file of the existing group. */
  readonly old: string;
  readonly exported: string;
  /** The selector that both groups share, such as `mac 00:23:24:00:00:01`. */
  readonly by: string;
}

/** Both maps hold file contents by path. Invalid JSON is skipped, as in matchbox. */
export function sameMachines(
  exported: ReadonlyMap<string, string>,
  others: ReadonlyMap<string, string>,
): readonly SharedMachine[] {
  const chosen = new Map([...exported].flatMap(([path, text]) => selectorsIn(text).map((by) => [by, path] as const)));
  return [...others].flatMap(([old, text]) =>
    selectorsIn(text).flatMap((by) => {
      const path = chosen.get(by);
      return path === undefined ? [] : [{ old, exported: path, by }];
    }),
  );
}

function selectorsIn(text: string): readonly string[] {
  let group: unknown;
  try {
    group = JSON.parse(text);
  } catch {
    return [];
  }

  if (!isRecord(group) || !isRecord(group['selector'])) return [];

  const { mac, uuid, serial } = group['selector'];
  return [
    // Talos and matchbox write MACs with different separators.
    ...(typeof mac === 'string' ? [`mac ${mac.toLowerCase().replaceAll('-', ':')}`] : []),
    ...(typeof uuid === 'string' ? [`uuid ${uuid.toLowerCase()}`] : []),
    ...(typeof serial === 'string' ? [`serial ${serial}`] : []),
  ];
}
