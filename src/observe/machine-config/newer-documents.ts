/**
 * A patch may be a document kind that is newer than the node's config format. It can be added next to the older settings, without rewriting
 * the rest of the config.
 */
import { fieldsOf, textField } from '../../base/record.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { Patch } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { documentTable } from '../../talos/documents/tables.ts';
import { disablesDefaultDhcp } from '../../talos/effective/entries.ts';
import { isEmptyYaml } from '../../base/yaml-text.ts';

/**
 * Whether this kind can be added to an older config. Link documents cannot mix with legacy fields, and the 1.14 documents replace older
 * settings (see `mixed-format.ts`).
 */
function canJoinOlderConfig(kind: string, older: TalosMinor): boolean {
  const isOfLinks = disablesDefaultDhcp(kind) || /^LinkAlias|VIPConfig$/.test(kind);
  return !isOfLinks && !documentTable(older).kinds.has(kind) && documentTable('1.13').kinds.has(kind);
}

const SEPARATOR = /^---(?:[ \t]*\r?\n|[ \t]+)/m;

function kindOf(document: string): string {
  return textField(fieldsOf(configValues(document)?.[0]), 'kind') ?? 'v1alpha1';
}

/** True if the patch deletes KubeletConfig, which does not exist before Talos 1.14. */
function deletesUnknown(document: string, older: TalosMinor): boolean {
  const { kind, $patch } = fieldsOf(configValues(document)?.[0]);
  return kind === 'KubeletConfig' && $patch === 'delete' && !documentTable(older).kinds.has(kind);
}

export interface SplitPatches {
  /** The patches without the newer documents. */
  readonly patches: readonly Patch[];
  readonly newerKinds: ReadonlySet<string>;
}

export function splitNewerDocuments(all: readonly Patch[], older: TalosMinor): SplitPatches {
  const newerKinds = new Set<string>();
  const patches = all.flatMap((patch) => {
    const documents = patch.text.split(SEPARATOR).filter((text) => !isEmptyYaml(text));
    const newer = documents.filter((text) => canJoinOlderConfig(kindOf(text), older));
    for (const text of newer) newerKinds.add(kindOf(text));
    const others = documents.filter((text) => !newer.includes(text) && !deletesUnknown(text, older));
    if (others.length === documents.length) return patch;
    return others.length === 0 ? [] : { text: others.join('---\n'), origin: patch.origin };
  });

  return { patches, newerKinds };
}

/** Appends the documents of these kinds from `config` to `form`. */
export function withDocumentsOf(form: string, config: string, kinds: ReadonlySet<string>): string {
  return [form, ...config.split(SEPARATOR).filter((text) => kinds.has(kindOf(text)))].join('---\n');
}

/** Appends the user volume of this name from `config` to `form`. */
export function withUserVolumeOf(form: string, config: string, name: string): string {
  const isVolume = (text: string): boolean =>
    kindOf(text) === 'UserVolumeConfig' && textField(fieldsOf(configValues(text)?.[0]), 'name') === name;
  return [form, ...config.split(SEPARATOR).filter(isVolume)].join('---\n');
}
