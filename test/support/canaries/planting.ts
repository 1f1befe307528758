/**
 * Turns the templates of `test/fixtures/canaries/` into patches with a distinct canary in each field.
 *
 * A template marks a canary by the format that Talos demands there: `WORD`, `ADDRESS` (IPv4), `MAC` or `KEY32` (32 bytes in base64).
 * `MAPKEY` marks a map's key. A key names a setting and is no value, so it is a canary only if a reference fills it.
 */
import { readFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';
import { isRecord } from '../../../src/base/record.ts';

/** How a value gets onto the node: by hand, through a reference of the cluster file, or as the file's clear text. */
export type Origin = 'node' | 'reference' | 'clear';

export interface Canary {
  /** What the search looks for. */
  readonly text: string;
  /** The whole value of the mark, which contains `text`. */
  readonly value: string;
  /** The variable that holds the value, if it comes through a reference. */
  readonly variable: string;
  /** `v1alpha1`, `Kind` or `Kind/name`. */
  readonly document: string;
  /** The path as a plan shows it: `machine.files[0].content`. */
  readonly path: string;
}

export interface Planting {
  /** The patches as the cluster file or the node gets them. */
  readonly patches: readonly object[];
  readonly canaries: readonly Canary[];
}

export interface PlantingOptions {
  readonly origin: Origin;
  /** An edited planting has other values, but keeps the names of documents and list entries, so that settings change in place. */
  readonly isEdited?: boolean;
  /** Keeps the canaries of two plantings apart. */
  readonly firstNumber?: number;
}

/** Matches the text of any canary. */
export const CANARY_PATTERN = /cnry\d{3}[ab]|198\.1[89]\.\d+\.\d+|02:c0:ff:0[ab]:[\da-f]{2}:[\da-f]{2}/gi;

const MARK = /\b(?:WORD|ADDRESS|MAC|KEY32|MAPKEY)\b/g;
const IDENTIFYING_KEY = /(?:^|\.)(?:name|path|destination|mountPath|interface)$/;

export function plant(templates: readonly string[], options: PlantingOptions): Planting {
  const { origin, isEdited = false, firstNumber = 0 } = options;
  const canaries: Canary[] = [];

  const patches = templates.flatMap(readTemplate).map((template) => {
    const own: Omit<Canary, 'document'>[] = [];

    const filled = fillMarks(template, '', (mark, path) => {
      if (mark === 'MAPKEY' && origin !== 'reference') return 'site';

      const number = firstNumber + canaries.length + own.length;
      const canary = makeCanary(mark, number, isEdited && !IDENTIFYING_KEY.test(path));
      own.push({ ...canary, path });

      return origin === 'reference' ? `\${${canary.variable}}` : canary.value;
    });

    const fields = isRecord(filled) ? filled : {};
    const document = [fields['kind'] ?? 'v1alpha1', fields['name']]
      .filter((part) => typeof part === 'string')
      .join('/');
    canaries.push(...own.map((canary) => ({ ...canary, document })));

    return 'kind' in fields ? { apiVersion: 'v1alpha1', ...fields } : fields;
  });

  return { patches, canaries };
}

export function makeCanary(mark: string, number: number, isEdited: boolean): Omit<Canary, 'document' | 'path'> {
  const variable = `V${number}`;
  const letter = isEdited ? 'b' : 'a';
  const word = `cnry${String(number).padStart(3, '0')}${letter}`;
  const bytes = [Math.floor(number / 250), (number % 250) + 1];

  if (mark === 'KEY32') return { variable, text: word, value: `${word.padEnd(43, 'A')}=` };

  const address = [198, isEdited ? 19 : 18, ...bytes].join('.');
  const mac = [`02:c0:ff:0${letter}`, ...bytes.map((byte) => byte.toString(16).padStart(2, '0'))].join(':');
  const text = { ADDRESS: address, MAC: mac }[mark] ?? word;

  return { variable, text, value: text };
}

function readTemplate(name: string): readonly unknown[] {
  const text = readFileSync(new URL(`../../fixtures/canaries/${name}.yaml`, import.meta.url), 'utf8');

  return parseAllDocuments(text).map((document): unknown => {
    if (document.errors[0] !== undefined) throw new Error(`${name}.yaml: ${document.errors[0].message}`);
    return document.toJS();
  });
}

function fillMarks(value: unknown, path: string, fill: (mark: string, path: string) => string): unknown {
  if (typeof value === 'string') return value.replaceAll(MARK, (mark) => fill(mark, path));
  if (Array.isArray(value)) return value.map((entry, index) => fillMarks(entry, `${path}[${index}]`, fill));
  if (!isRecord(value)) return value;

  const below = (key: string): string => (path === '' ? key : `${path}.${key}`);

  return Object.fromEntries(
    Object.entries(value).map(([template, inner]) => {
      const key = template.replaceAll(MARK, (mark) => fill(mark, below(template)));
      return [key, fillMarks(inner, below(key), fill)];
    }),
  );
}
