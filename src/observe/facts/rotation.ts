/** Reads a node's stage in each of this run's secret rotations. */
import { readActiveAndStoredConfigs } from '../../talos-api/resources/machine-config.ts';
import { canonicalConfig } from '../machine-config/canonical.ts';
import { hasOverlap, stageOf, type Stage } from '../machine-config/secret-stages.ts';
import type { FactReaders } from './fact-reader.ts';
import { read, unread } from './observation.ts';
import { configValues } from '../../talos/config-values.ts';
import { documentsOf } from '../../talos/effective/documents.ts';
import { hasKubeSpan } from '../../talos/effective/effective-config.ts';

export const rotationFact: FactReaders<'rotation'> = {
  async rotation({ session, mode, options, secretChanges, wantedConfig }) {
    if (secretChanges === undefined) return unread('this run rotates no secret');

    const nodeConfigs = mode === 'maintenance' ? undefined : await readActiveAndStoredConfigs(session, options);
    if (nodeConfigs === undefined) return unread('it has no config');

    const active = nodeConfigs.active.text;
    const persistent = (nodeConfigs.persistent ?? nodeConfigs.active).text;
    const secrets = secretChanges.flatMap((change) => {
      const running: Stage | 'other' | undefined = stageOf(active, change, wantedConfig?.config);
      const stored = stageOf(persistent, change, wantedConfig?.config) ?? 'other';
      return running === undefined
        ? []
        : [[change.id, { running, stored, hasOverlap: hasOverlap(active, change.name) }] as const];
    });
    const hasStaged = persistent !== active && canonicalConfig(persistent) !== canonicalConfig(active);

    return read(
      { secrets: Object.fromEntries(secrets), hasStaged, hasKubeSpan: [active, persistent].some(enablesKubeSpan) },
      'MachineConfigs',
    );
  },
};

export function enablesKubeSpan(config: string): boolean {
  return hasKubeSpan(documentsOf(configValues(config) ?? []));
}
