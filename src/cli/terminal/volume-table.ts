/** The volumes in `ichor status`. */
import { decimalAndBinarySize, decimalSize } from '../../base/byte-size.ts';
import { valueOf, type NodeObservation, type ObservedVolume } from '../../observe/facts/observation.ts';
import { isVolumeOf } from '../../talos/volume-ids.ts';
import type { Colours } from './colours.ts';
import { renderTable } from './table.ts';

export interface VolumeView {
  readonly colours: Colours;
  /** If true, also lists the volumes that need nothing. */
  readonly isVerbose?: boolean;
}

/** Lists the volumes that are not ready. Undefined if there are none. */
export function renderVolumes(nodes: readonly NodeObservation[], view: VolumeView): string | undefined {
  const { colours, isVerbose = false } = view;
  const rows = nodes.flatMap(({ node, facts }) => {
    const volumes = valueOf(facts.volumes) ?? [];
    const own = volumes.filter(({ id }) => !isVolumeOf(id, 'system'));

    return [...volumes.filter(({ id }) => id === 'EPHEMERAL'), ...own].flatMap((volume) => {
      const { id, phase, sizeBytes, location = '-', mountedAt = '-' } = volume;
      // Without volumes of the user's own, the checks say all about EPHEMERAL.
      if (own.length === 0 || (phase === 'ready' && !isVerbose)) return [];
      const size = sizeBytes === undefined ? '-' : sizeText(sizeBytes, isVerbose);
      return [[node, id, stateText(volume, colours), size, location, mountedAt]];
    });
  });

  return rows.length === 0 ? undefined : renderTable(['NODE', 'VOLUME', 'STATE', 'SIZE', 'DEVICE', 'MOUNTED AT'], rows);
}

function sizeText(bytes: number, isVerbose: boolean): string {
  return isVerbose ? decimalAndBinarySize(BigInt(bytes)) : decimalSize(bytes);
}

/** `undeclared` means that the partition exists but is not in the running config. It may still be in the cluster file. */
function stateText({ phase }: ObservedVolume, colours: Colours): string {
  if (phase !== 'ready') return colours.red(phase === 'undeclared' ? 'not in config' : phase);
  return colours.green(phase);
}
