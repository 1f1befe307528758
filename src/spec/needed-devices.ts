/** The PCI devices that a node's `hardware` and `features` need. */
import { findHardware } from '../catalog/hardware/hardware.ts';
import { probesOfFeature, probesOfHardware } from '../catalog/probes/capability-probes.ts';
import type { PciProbe, Probe } from '../catalog/probes/probe.ts';
import type { Cluster, NodeSpec } from './model.ts';
import { featuresOf } from './node-features.ts';

export interface NeededDevice {
  readonly key: 'hardware' | 'features';
  readonly name: string;
  readonly device: PciProbe;
  /** The system extensions that come with the name. */
  readonly extensions: readonly string[];
}

export function neededDevices(cluster: Cluster, node: NodeSpec): readonly NeededDevice[] {
  const ofHardware = node.hardware.flatMap((name) => {
    const lookup = findHardware(name);
    return lookup.kind === 'unknown' ? [] : neededBy('hardware', name, probesOfHardware(lookup.profile, node.talos));
  });
  const ofFeatures = featuresOf(cluster, node).flatMap(({ definition, use }) =>
    neededBy('features', definition.name, probesOfFeature(definition, use)),
  );

  return [...ofHardware, ...ofFeatures];
}

function neededBy(key: NeededDevice['key'], name: string, probes: readonly Probe[]): readonly NeededDevice[] {
  const extensions = probes.flatMap((probe) => (probe.kind === 'extension' ? probe.name : []));
  return probes.flatMap((device) => (device.kind === 'pci-driver' ? { key, name, device, extensions } : []));
}
