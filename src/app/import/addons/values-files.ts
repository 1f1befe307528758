/** Moves imported Helm values into files that Git ignores. No guess finds every secret in them, so a person has to read them first. */
import { fieldsOf, isRecord, type Fields } from '../../../base/record.ts';
import { kubernetesYaml } from '../../../kubernetes/yaml.ts';
import { IMPORTED_VALUES_FOLDER } from '../../../spec/values-files.ts';
import type { RunningAddons } from './addon-keys.ts';

const IGNORE_FILE = `${IMPORTED_VALUES_FOLDER}/.gitignore`;
const IGNORE_TEXT =
  '# These values come from a running cluster, and may hold secrets. Read them, then delete this file.\n*\n';

export interface AddonsWithFiles {
  readonly addons: RunningAddons | undefined;
  /** By path, in the order in which they must be written. */
  readonly files: ReadonlyMap<string, string>;
}

export function withValuesInFiles(
  addons: RunningAddons | undefined,
  readFile: ((path: string) => string | undefined) | undefined,
): AddonsWithFiles {
  const files = new Map<string, string>();
  const moved = (product: string, settings: Fields): Fields => {
    if (!isRecord(settings['values'])) return settings;

    const text = kubernetesYaml(settings['values']);
    let path = `${IMPORTED_VALUES_FOLDER}/${product}.yaml`;

    // An earlier import's file may be committed by now, and Git ignores no change to such a file.
    for (let count = 2; (readFile?.(path) ?? text) !== text; count += 1)
      path = `${IMPORTED_VALUES_FOLDER}/${product}-${count}.yaml`;
    files.set(path, text);
    return { ...settings, values: path };
  };
  const [cni, gitops] = [addons?.cni, addons?.gitops].map(
    (products) =>
      products &&
      Object.fromEntries(Object.entries(products).map(([name, settings]) => [name, moved(name, fieldsOf(settings))])),
  );
  if (addons === undefined || files.size === 0) return { addons, files };

  const note = {
    kind: 'check',
    place: 'Helm values',
    what: [...files.keys()].join(', '),
    reason: `they may still hold secrets, so Git ignores them. Read them, delete ${IGNORE_FILE}, and commit them with the cluster file`,
  } as const;

  return {
    addons: { ...addons, cni, gitops, notes: [...addons.notes, note] },
    files: new Map([[IGNORE_FILE, IGNORE_TEXT], ...files]),
  };
}
