/** `machinesFor` as the package exports it. */
import { modelOf, type Cluster } from '../spec/public-cluster.ts';
import type { MachineDefinition } from './definition.ts';
import { machinesFor as machinesOfModel } from './from-cluster.ts';

export interface MachinesOptions {
  readonly seed?: string;
}

export function machinesFor(cluster: Cluster, options: MachinesOptions = {}): readonly MachineDefinition[] {
  return machinesOfModel(modelOf(cluster), options);
}
