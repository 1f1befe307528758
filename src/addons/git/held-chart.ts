/** A chart as declared in the GitOps repository, with all inputs needed to render it as the GitOps tool does. */
import { kubernetesDocuments } from '../../kubernetes/yaml.ts';
import { isRecord, type Fields } from '../../base/record.ts';
import type { ChartSource } from '../recipe.ts';

export interface GitChart {
  /** The name of the HelmRelease or Application. */
  readonly name?: string;
  /** The chart is a folder of the repository, and `source.chart` is its path there. */
  readonly isFolder?: true;
  /** Where the chart is declared, for messages: `HelmRelease cilium (apps/cilium/release.yaml)`. */
  readonly place: string;
  /** The path within the repository. */
  readonly file: string;
  readonly source: ChartSource;
  readonly version?: string;
  /** Inputs that are not in Git: `Secret cilium-values`. */
  readonly unknown: readonly string[];
}

/** The repository's text files, keyed by relative path with `/` separators. */
export type GitFiles = ReadonlyMap<string, string>;

export interface GitDocument {
  readonly file: string;
  readonly fields: Fields;
  /** Patches of the document that Ichor could not apply. */
  readonly unknown?: readonly string[];
}

/** Parses a file's YAML documents. Skips templates and other invalid YAML. */
export function documentsOf(file: string, text: string): readonly GitDocument[] {
  return kubernetesDocuments(text).flatMap((document) => {
    if (document.errors.length > 0) return [];
    try {
      const fields: unknown = document.toJS();
      return isRecord(fields) ? [{ file, fields }] : [];
    } catch {
      // An alias without an anchor fails only here.
      return [];
    }
  });
}

export function valuesIn(text: string | undefined): Fields {
  const [first] = text === undefined ? [] : documentsOf('', text);
  return first?.fields ?? {};
}

/** Resolves a path: `a/b` and `../c` give `a/c`. Undefined if the result is outside the repository. */
export function resolveInRepository(folder: string, path: string): string | undefined {
  const parts: string[] = [];
  for (const part of [...(path.startsWith('/') ? [] : folder.split('/')), ...path.split('/')]) {
    if (part === '' || part === '.') continue;
    if (part !== '..') parts.push(part);
    else if (parts.pop() === undefined) return undefined;
  }
  return parts.join('/');
}

export function folderOf(file: string): string {
  return file.split('/').slice(0, -1).join('/');
}

export function isBelow(folder: string, path: string): boolean {
  return folder === '' || path === folder || path.startsWith(`${folder}/`);
}

/** A chart reference in Helm's form: an OCI chart is named by its URL. */
export function chartReference(name: string, repository: string): Pick<ChartSource, 'chart' | 'repository'> {
  const isRegistry = repository.startsWith('oci://') || !repository.includes('://');
  if (!isRegistry) return { chart: name, repository };
  const address = repository.replace(/^oci:\/\//, '').replace(/\/+$/, '');
  return { chart: `oci://${address}/${name}` };
}
