import type { MissingDevice } from '../../sim/from-cluster.ts';

/** Says what the simulated machines lack. Each selector is named once, with all its nodes. */
export function missingDevicesText(missing: readonly MissingDevice[]): string {
  const nodes = new Map<string, Set<string>>();
  for (const { node, kind, selector } of missing) {
    const device = `a ${kind} that matches \`${selector.trim().replaceAll(/\s*\n\s*/g, ' ')}\``;
    nodes.set(device, (nodes.get(device) ?? new Set<string>()).add(node));
  }

  const devices = [...nodes].map(([device, names]) => `${device} (${[...names].join(', ')})`);
  return `the simulator cannot provide ${devices.join(', or ')}`;
}
