/**
 * Chooses the variant of the wanted config to compare a node with: the initial one, or the one that includes the parts that features held
 * back.
 */
import { diffConfigs } from './diff.ts';
import type { WantedConfig } from './wanted-config.ts';

/** Picks the variant with fewer differences. Otherwise every part that a gate has released would count as a difference. */
export function closestVariant(running: string, wanted: WantedConfig): WantedConfig {
  const { config, released, ephemeral = [] } = wanted;
  if (released === undefined || running === config) return wanted;
  const distanceTo = (form: string): number => diffConfigs(running, form, ephemeral).length;
  return distanceTo(released) < distanceTo(config) ? { ...wanted, config: released } : wanted;
}

/** The wanted config including its held-back parts, for a node that meets their prerequisites. Undefined if nothing is held back. */
export function fullVariant(wanted: WantedConfig): WantedConfig | undefined {
  const { released, gates = [], older } = wanted;
  if (released === undefined) return undefined;

  const isWhole = (form: string): boolean => gates.every(({ part }) => form.includes(part));
  return {
    ...wanted,
    config: released,
    ...(older === undefined ? {} : { older: (running?: string) => older(running).filter(isWhole) }),
  };
}
