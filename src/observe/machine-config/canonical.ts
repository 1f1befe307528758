/** Parses a machine config into named documents, and gives equivalent configs one canonical text. */
import { parseAllDocuments } from 'yaml';
import { IchorError } from '../../base/errors.ts';
import { fieldsOf, isRecord, type Fields } from '../../base/record.ts';
import { configValues, documentName, withoutEmpty } from '../../talos/config-values.ts';
import { etcdAsFields } from '../../talos/etcd-documents.ts';
import { canonicalJson } from './digest.ts';

export type Documents = ReadonlyMap<string, unknown>;

/** The canonical text of a config, for digests. */
export function canonicalConfig(config: string, except?: EphemeralValues): string {
  const documents = parseConfig(config);
  const texts = [...(except === undefined ? documents : withWantedEphemerals(documents, except))]
    .toSorted(([left], [right]) => (left < right ? -1 : 1))
    .map(([name, document]) => `[${JSON.stringify(name)},${canonicalDocument(document)}]`);
  return `[${texts.join(',')}]`;
}

/** Caches canonical texts by object. Nodes share most documents, and `configValues` returns the same object for the same text. */
const canonicalTexts = new WeakMap<object, string>();

function canonicalDocument(document: unknown): string {
  const text = (isRecord(document) ? canonicalTexts.get(document) : undefined) ?? canonicalJson(withoutEmpty(document));
  if (isRecord(document)) canonicalTexts.set(document, text);
  return text;
}

/** Ephemeral values in the wanted config match any value in the running one. */
export interface EphemeralValues {
  readonly wanted: string;
  readonly ephemeral: readonly string[];
}

/** The running documents, with each ephemeral value replaced by the wanted one. */
export function withWantedEphemerals(running: Documents, { wanted, ephemeral }: EphemeralValues): Documents {
  // Ignore very short values, which would match unrelated text.
  const values = ephemeral.filter((value) => value.length >= MIN_EPHEMERAL_LENGTH);
  if (values.length === 0) return running;
  const others = parseConfig(wanted);
  return new Map([...running].map(([name, document]) => [name, replaceEphemerals(document, others.get(name), values)]));
}

const MIN_EPHEMERAL_LENGTH = 8;

function replaceEphemerals(running: unknown, wanted: unknown, values: readonly string[]): unknown {
  if (typeof running === 'string' && typeof wanted === 'string')
    return values.some((value) => differsOnlyIn(value, running, wanted)) ? wanted : running;
  if (Array.isArray(running) && Array.isArray(wanted))
    return running.map((item, index) => replaceEphemerals(item, wanted[index], values));
  if (!isRecord(running) || !isRecord(wanted)) return running;

  return Object.fromEntries(
    Object.entries(running).map(([key, inner]) => [key, replaceEphemerals(inner, wanted[key], values)]),
  );
}

/** True if the texts are equal except that `running` has any non-empty text in place of `value`, as in `TS_AUTHKEY=…`. */
function differsOnlyIn(value: string, running: string, wanted: string): boolean {
  const parts = wanted.split(value);
  if (parts.length < 2) return false;

  let rest = running;
  for (const [index, part] of parts.entries()) {
    const at = index === 0 ? (rest.startsWith(part) ? 0 : -1) : nextPart(rest, part, index === parts.length - 1);
    if (at < 0) return false;
    rest = rest.slice(at + part.length);
  }

  return rest === '';
}

/** The index of `part` in `text`, searching from the second character, or -1. With `isLast`, `part` must be at the end of the text. */
function nextPart(text: string, part: string, isLast: boolean): number {
  if (!isLast) return text.indexOf(part, 1);
  const at = text.length - part.length;
  return at >= 1 && text.endsWith(part) ? at : -1;
}

/** Parses a config into documents, keyed by `documentName`. etcd's documents become `cluster.etcd` fields, so both forms compare as equal. */
export function parseConfig(config: string): Documents {
  const values = configValues(config);
  if (values === undefined) throw invalidYamlError(config);
  const result = new Map<string, unknown>();
  for (const value of etcdAsFields(values)) result.set(nameOf(fieldsOf(value), result), value);
  return result;
}

/** Reports only the error's position, since the config contains secrets. */
function invalidYamlError(config: string): IchorError {
  const [problem] = parseAllDocuments(config).flatMap(({ errors }) => errors);
  const where = problem === undefined ? '' : ` (line ${problem.linePos?.[0].line ?? '?'}: ${problem.code})`;
  return new IchorError('failed', `a machine config is not YAML${where}`);
}

function nameOf(fields: Fields, taken: ReadonlyMap<string, unknown>): string {
  const wanted = documentName(fields);
  let unique = wanted;
  for (let count = 2; taken.has(unique); count += 1) unique = `${wanted}#${count}`;
  return unique;
}
