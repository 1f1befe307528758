/**
 * Chooses the form of its wanted config with which a node is compared: the one that it came up with, or the one with the parts that
 * features held back at first.
 */
import { diffConfigs } from './diff.ts';
import type { WantedConfig } from './wanted-config.ts';

/** The form with fewer differences is meant: else every part that a gate has released would count as a difference. */
export function nearerForm(running: string, wanted: WantedConfig): WantedConfig {
  const { config, released, ephemeral = [] } = wanted;
  if (released === undefined || running === config) return wanted;
  const distanceTo = (form: string): number => diffConfigs(running, form, ephemeral).length;
  return distanceTo(released) < distanceTo(config) ? { ...wanted, config: released } : wanted;
}

/** What a node is wanted to run that has all that its held-back parts need. Undefined where nothing is held back. */
export function wholeForm(wanted: WantedConfig): WantedConfig | undefined {
  const { released, gates = [], older } = wanted;
  if (released === undefined) return undefined;
  const isWhole = (form: string): boolean => gates.every(({ part }) => form.includes(part));
  return {
    ...wanted,
    config: released,
    ...(older === undefined ? {} : { older: (running?: string) => older(running).filter(isWhole) }),
  };
}
