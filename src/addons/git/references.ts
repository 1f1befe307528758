/** Finds the source, ConfigMap or Secret that an object refers to. Names repeat across namespaces and clusters. */
import { fieldsOf, textField, type Fields } from '../../base/record.ts';
import { nameOf, withDoubts, type GitDocument } from './held-chart.ts';

export class References {
  readonly #byName = new Map<string, GitDocument[]>();

  constructor(documents: readonly GitDocument[]) {
    for (const document of documents)
      for (const name of new Set([nameOf(document), ...(document.formerly ?? [])].map((one) => one.name))) {
        const key = `${String(document.fields['kind'])}/${name}`;
        const namesakes = this.#byName.get(key);
        if (namesakes === undefined) this.#byName.set(key, [document]);
        else namesakes.push(document);
      }
  }

  /**
   * A required object may reach its namespace by a way that Ichor does not see, such as a replicator, so the nearest namesake stands in for it.
   * An optional one must be the cluster's own. Equally near namesakes that differ give an object with a doubt.
   */
  find(reference: Fields, from: GitDocument): GitDocument | undefined {
    const kind = String(reference['kind']);
    const name = String(reference['name']);
    const wanted = textField(reference, 'namespace') ?? nameOf(from).namespace;
    const isSupplied = ({ file }: GitDocument): boolean => file === '';
    const isOwn = (one: GitDocument): boolean =>
      isSupplied(one) || one.isForeign === undefined || from.isForeign === true;
    const mayBeThere = (one: GitDocument): boolean =>
      (nameOf(one).namespace ?? wanted) === (wanted ?? nameOf(one).namespace);
    let found: readonly GitDocument[] = this.#byName.get(`${kind}/${name}`) ?? [];
    if (reference['optional'] === true)
      found = found.filter((one) => isSupplied(one) || (isOwn(one) && mayBeThere(one)));

    // The chain's decrypted Secret stands in for its encrypted copies.
    if (found.some(isSupplied)) found = found.filter((one) => isSupplied(one) || !('sops' in one.fields));
    const scores: readonly ((one: GitDocument) => number)[] = [
      (one) => Number(isOwn(one)),
      (one) => Number(mayBeThere(one)),
      (one) => Number(isSupplied(one)),
      (one) => Number(nameOf(one).namespace === wanted),
      (one) => Number(nameOf(one).name === name),
      (one) => sharedFolders(one.through ?? one.file, from.through ?? from.file),
      (one) => sharedFolders(one.file, from.file),
    ];
    for (const score of scores) if (found.length > 1) found = best(found, score);
    const [first] = found;
    if (first === undefined || found.length === 1) return first;

    const isClear = new Set(found.map(contentOf)).size === 1;
    return withDoubts(
      first,
      ...found,
      isClear ? undefined : { unknown: [`the right one of several ${kind} objects named ${name}`] },
    );
  }
}

function best(documents: readonly GitDocument[], score: (one: GitDocument) => number): readonly GitDocument[] {
  const scores = documents.map(score);
  const highest = scores.reduce((one, other) => Math.max(one, other));
  return documents.filter((_, index) => scores[index] === highest);
}

export function sharedFolders(one: string, other: string): number {
  const parts = other.split('/');
  return [...one.split('/'), ''].findIndex((part, index) => part !== parts[index]);
}

function contentOf(document: GitDocument): string {
  const { url, ref } = fieldsOf(document.fields['spec']);
  return JSON.stringify([url, ref, [...dataOf(document)]]);
}

/** The keys of a ConfigMap or a Secret. A value is null if it is encrypted, in a file that Ichor has not read, or changed in an unknown way. */
export function dataOf({ fields, unknownKeys = {} }: GitDocument): ReadonlyMap<string, string | null> {
  const textsIn = (key: string, isEncoded: boolean) =>
    Object.entries(fieldsOf(fields[key])).map(([name, value]) => {
      const written = String(value ?? '');
      const text = isEncoded ? Buffer.from(written, 'base64').toString() : written;
      return [name, value === null || `${written}${text}`.includes('ENC[AES256_GCM,') ? null : text] as const;
    });
  const unknown = Object.keys(unknownKeys).map((name) => [name, null] as const);

  return new Map([...textsIn('data', fields['kind'] === 'Secret'), ...textsIn('stringData', false), ...unknown]);
}
