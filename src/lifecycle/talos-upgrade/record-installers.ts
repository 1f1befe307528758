/** Records the custom installer that each node is observed to run, so that a later change of installer in the file can be detected. */
import { isContainer } from '../../catalog/platforms.ts';
import { isCustomInstaller } from '../../images/same-installer.ts';
import { installerRecord, installerState } from '../../observe/facts/installer.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import { nodeImageDrift } from '../config/index.ts';
import type { Run } from '../core/runner/operation.ts';
import { recordInstaller } from './record-installer.ts';

/** Records each node's installer on its Node. Ignores errors: without the record, a later change of installer just needs consent. */
export async function recordInstallers({ parts, input: { cluster, observation, images }, signal }: Run): Promise<void> {
  for (const { name } of cluster.nodes.filter((node) => !isContainer(node))) {
    const [wanted, seen] = [images?.get(name), nodeIn(observation, name)];
    if (wanted === undefined || seen === undefined) continue;
    const known = installerRecord(seen);
    const isDue = known === undefined ? isCustomInstaller(wanted.installer) : known.writtenIn !== undefined;
    if (!isDue || nodeImageDrift(seen, wanted).kind !== 'same') continue;
    if (installerState(seen, wanted.installer)?.verdict !== 'same') continue;
    const record = { image: wanted.installer, talos: wanted.talos };
    await recordInstaller({ ...parts.tools, observation, signal }, name, record).catch(() => signal.throwIfAborted());
  }
}
