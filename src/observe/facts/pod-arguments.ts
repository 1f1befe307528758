/** Compares a static pod's manifest with the config. If Talos refuses one argument, it keeps the old manifest, and after a boot it has none. */
import { fieldsOf, listField } from '../../base/record.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { StaticPod } from './static-pods.ts';

const COMPONENT_KEYS = {
  'kube-apiserver': 'apiServer',
  'kube-controller-manager': 'controllerManager',
  'kube-scheduler': 'scheduler',
} as const;

type Manifest = Pick<StaticPod, 'name' | 'wanted'>;

/**
 * Returns the names of the config's arguments whose values the manifest lacks. Talos merges some lists with its own, so each entry is
 * looked up alone.
 */
export function unappliedArguments({ name, wanted }: Manifest, config: EffectiveConfig): readonly string[] {
  const [container] = listField(fieldsOf(fieldsOf(wanted.spec)['spec']), 'containers').map(fieldsOf);
  const words = ['command', 'args'].flatMap((field) => listField(container ?? {}, field)).map(String);
  if (words.length === 0) return [];

  const isApplied = (argument: string, values: readonly string[]): boolean => {
    const prefix = `--${argument}=`;
    const present = listEntries(
      words.filter((word) => word.startsWith(prefix)).map((word) => word.slice(prefix.length)),
    );

    return listEntries(values).every((entry) => present.includes(entry));
  };

  return Object.entries(config.kubernetes.parts[COMPONENT_KEYS[name]].args)
    .filter(([argument, values]) => !isApplied(argument, values))
    .map(([argument]) => argument);
}

function listEntries(values: readonly string[]): readonly string[] {
  return values
    .flatMap((value) => value.split(','))
    .map((entry) => entry.trim())
    .filter((entry) => entry !== '');
}
