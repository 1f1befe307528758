/**
 * Finds config left over from extensions that the spec no longer names: their service documents, and kernel modules that only they provide.
 * Config for an extension outside the catalogue is the user's, and is left alone.
 */
import { isMap, isSeq, type Document } from 'yaml';
import { EXTENSIONS } from '../../catalog/extensions/extensions.ts';
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import { readDocuments, writeDocuments } from './documents.ts';

export interface Leftover {
  /** `ExtensionServiceConfig/tailscale`, `kernel module zfs`. */
  readonly name: string;
  /** The document and path of the resulting config difference. */
  readonly document: string;
  readonly path: string;
  /** Short names of the extensions that use this config. Removing the config while any of them is in the image makes the next boot hang. */
  readonly extensions: readonly string[];
}

const MODULES = ['machine', 'kernel', 'modules'] as const;

export function leftoversIn(running: string, wanted: string): readonly Leftover[] {
  // Skip the expensive parsing: few nodes have such config.
  if (!/ExtensionServiceConfig|KernelModuleConfig|modules/.test(running)) return [];
  const present = candidatesIn(running);
  const kept = new Set(candidatesIn(wanted).map(({ name }) => name));
  return present.filter(({ name, extensions }) => !kept.has(name) && extensions.length > 0);
}

/** Removes the leftovers with these names. */
export function withoutLeftovers(running: string, names: readonly string[]): string {
  const documents = readDocuments(running).filter(
    ({ name }) => !candidatesOfDocument(name).some((candidate) => names.includes(candidate.name)),
  );
  for (const { name, document } of documents) if (name === 'v1alpha1') dropModules(document, names);
  return writeDocuments(documents);
}

function candidatesIn(config: string): readonly Leftover[] {
  return readDocuments(config).flatMap(({ name, document }) =>
    name === 'v1alpha1' ? legacyModules(fieldsOf(document.toJS())) : candidatesOfDocument(name),
  );
}

function candidatesOfDocument(name: string): readonly Leftover[] {
  const [kind, own = ''] = name.split('/', 2);
  if (kind === 'ExtensionServiceConfig') {
    const extensions = EXTENSIONS.filter(({ config }) => config?.document === own).map((extension) => extension.name);
    return [{ name, document: name, path: '', extensions }];
  }
  return kind === 'KernelModuleConfig' ? [moduleCandidate(own, { document: name, path: '' })] : [];
}

function legacyModules(legacy: Fields): readonly Leftover[] {
  const modules = listField(fieldsOf(fieldsOf(legacy['machine'])['kernel']), 'modules');
  return modules.flatMap((module) => {
    const name = textField(fieldsOf(module), 'name');
    return name === undefined ? [] : [moduleCandidate(name, { document: 'v1alpha1', path: MODULES.join('.') })];
  });
}

function moduleCandidate(module: string, place: Pick<Leftover, 'document' | 'path'>): Leftover {
  const extensions = EXTENSIONS.filter(({ modules = [] }) => modules.includes(module)).map(({ name }) => name);
  return { name: `kernel module ${module}`, ...place, extensions };
}

function dropModules(document: Document, names: readonly string[]): void {
  const list = document.getIn(MODULES, true);
  if (!isSeq(list)) return;
  list.items = list.items.filter(
    (item) => !isMap(item) || !names.includes(`kernel module ${String(item.get('name'))}`),
  );
  if (list.items.length === 0) document.deleteIn(MODULES);
}
