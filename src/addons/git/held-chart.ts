/** A chart as declared in the GitOps repository, with all inputs needed to render it as the GitOps tool does. */
import { fieldsOf, isRecord, textField, type Fields } from '../../base/record.ts';
import { KUBERNETES_YAML } from '../../base/yaml-text.ts';
import { readYamlValues } from '../../base/yaml-values.ts';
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
  /** As in `GitDocument`. If one is there, the source is incomplete. */
  readonly unreadable?: readonly UnreadableFile[];
  /** These three are as in `GitDocument`. */
  readonly unresolved?: readonly string[];
  readonly through?: string;
  readonly isForeign?: true;
}

/** The repository's text files, keyed by relative path with `/` separators. */
export interface GitFiles extends ReadonlyMap<string, string> {
  /** The files that are there, but cannot be read as text. They are not among the entries. */
  readonly unreadable?: ReadonlyMap<string, UndecodedFile>;
  /** The files that are read only when they are asked for by name. Until then, they are not among the entries. */
  readonly deferred?: ReadonlySet<string>;
  /** Every file, link and empty folder, whether it was read or not. */
  readonly paths?: readonly string[];
}

export interface UnreadableFile {
  readonly file: string;
  readonly line?: number;
  readonly column?: number;
  readonly why: string;
  readonly hint: string;
  /** Kustomize cannot parse the file either. */
  readonly isInvalid?: true;
  /** The file may well be right: Ichor does not know this way to name a chart. */
  readonly isUnknownForm?: true;
}

export function unknownForm(file: string, what: string): UnreadableFile {
  const hint = "Write the chart's source, version and values into the cluster file.";
  return { file, why: `Ichor cannot tell which chart ${what} installs`, hint, isUnknownForm: true };
}

export function hasUnknownForm({ unreadable = [] }: Doubts): boolean {
  return unreadable.some(({ isUnknownForm }) => isUnknownForm);
}

export interface UndecodedFile {
  readonly problem: UnreadableFile;
  /** The bytes as Latin-1, which is enough to tell what the file is about. Absent if they were not read. */
  readonly sketch?: string;
}

/** An object of the repository, after the overlays and variables that Ichor has applied so far. */
export interface GitDocument {
  /** Empty for an object that does not come from Git. */
  readonly file: string;
  readonly fields: Fields;
  /** Changes of the document that Ichor could not apply. */
  readonly unknown?: readonly string[];
  /** Files that define or may change the document, and cannot be read. */
  readonly unreadable?: readonly UnreadableFile[];
  /** Expressions such as `${HOST}` that stay as written, because their value is unknown. Absent if Flux substitutes nothing here. */
  readonly unresolved?: readonly string[];
  /** Its names before overlays changed them, the written one first. */
  readonly formerly?: readonly ObjectName[];
  /** Of a generated ConfigMap or Secret: the file behind each key. */
  readonly dataFiles?: Readonly<Record<string, string>>;
  /** Of a ConfigMap or Secret: the keys whose values Ichor could not work out, each with the reason. */
  readonly unknownKeys?: Readonly<Record<string, string>>;
  /** The outermost overlay or Kustomization that deploys it, which tells clusters with a shared base apart. */
  readonly through?: string;
  /** Ichor has found no way to it from the cluster's folder. */
  readonly isForeign?: true;
}

export interface ObjectName {
  readonly name: string;
  readonly namespace: string | undefined;
}

/** What keeps Ichor from knowing an object or a value. */
export type Doubts = Pick<GitDocument, 'unknown' | 'unreadable' | 'unresolved'>;

/** Adds the doubts of the things that `item` depends on. */
export function withDoubts<Item extends Doubts>(item: Item, ...others: readonly (Doubts | undefined)[]): Item {
  const unknown = others.flatMap((one) => one?.unknown ?? []);
  const unreadable = others.flatMap((one) => one?.unreadable ?? []);
  const unresolved = others.flatMap((one) => one?.unresolved ?? []);

  return {
    ...item,
    ...(unknown.length > 0 && { unknown: [...new Set([...(item.unknown ?? []), ...unknown])] }),
    ...(unreadable.length > 0 && { unreadable: [...new Set([...(item.unreadable ?? []), ...unreadable])] }),
    ...(unresolved.length > 0 && { unresolved: [...new Set([...(item.unresolved ?? []), ...unresolved])] }),
  };
}

/** What a chart takes over from the document that declares it. */
export function declaredBy({ file, through, isForeign, unresolved }: GitDocument) {
  return {
    file,
    through,
    isForeign,
    unresolved,
  };
}

export function nameOf({ fields }: GitDocument): ObjectName {
  const metadata = fieldsOf(fields['metadata']);
  return { name: textField(metadata, 'name') ?? '', namespace: textField(metadata, 'namespace') };
}

export function writtenNameOf(document: GitDocument): ObjectName {
  return document.formerly?.[0] ?? nameOf(document);
}

export function isOfGroup({ fields }: GitDocument, group: string, ...kinds: readonly string[]): boolean {
  return kinds.includes(String(fields['kind'])) && String(fields['apiVersion']).startsWith(`${group}/`);
}

/** `apps/dns.yaml:12: this line is indented with a tab` */
export function unreadableText({ file, line, why }: UnreadableFile): string {
  return `${file}${line === undefined ? '' : `:${line}`}: ${why}`;
}

/** Parses a file's YAML documents. Skips templates and other invalid YAML. */
export function documentsOf(file: string, text: string): readonly GitDocument[] {
  return text
    .split(DOCUMENT_START)
    .flatMap((part) => readYamlValues(part, KUBERNETES_YAML).values.filter(isRecord))
    .map((fields) => ({ file, fields }));
}

export const DOCUMENT_START = /^(?=---(?:\s|$))/m;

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
  return file.slice(0, Math.max(file.lastIndexOf('/'), 0));
}

export function pathIn(folder: string, name: string): string {
  return folder === '' ? name : `${folder}/${name}`;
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
