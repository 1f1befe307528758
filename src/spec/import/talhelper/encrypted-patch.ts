/** Imports a SOPS-encrypted patch. Each encrypted value becomes a reference into the file, and the rest is inlined. */
import { isMap, isPair, isScalar, isSeq, parseDocument, visit, type Node, type Pair } from 'yaml';
import { readYamlDocuments, scalarsAsWritten } from '../../../base/yaml-text.ts';
import { filledPatch } from '../../patch-variables.ts';
import type { SecretVariable } from '../secret-variables.ts';
import { sameValues } from './patch-text.ts';

export interface EncryptedFile {
  readonly file: string;
  /** The decrypted content. */
  readonly text: string;
  /** The content as stored on disk. */
  readonly encrypted: string;
}

export interface PatchWithReferences {
  /** The patch with `${NAME}` in place of each encrypted value. */
  readonly text: string;
  readonly variables: readonly SecretVariable[];
}

/**
 * Returns undefined if a value cannot be referenced: it is in a multi-item list or a multi-document file. Also returns undefined if the file
 * has talhelper templates or variables, which cannot be told apart from its values.
 */
export function patchWithReferences(
  { file, text, encrypted }: EncryptedFile,
  isTaken: (name: string) => boolean,
): PatchWithReferences | undefined {
  const documents = readYamlDocuments(text, { prettyErrors: false, customTags: scalarsAsWritten });
  const [document] = documents.length === 0 ? [] : documents;
  if (document === undefined || documents.length > 1 || document.errors.length > 0 || /\$\{?\w|\{\{/.test(text))
    return undefined;

  // JSON patch operations are converted to another patch, which would lose track of the references.
  if (!isMap(document.contents)) return undefined;

  const cipher = parseDocument(encrypted, { prettyErrors: false });
  const variables = new Map<string, SecretVariable>();
  let isWhole = true;
  visit(document, {
    Scalar(role, scalar, ancestors) {
      // Numbers and document names are not secrets, and references to them would obscure the patch.
      if (role === 'key' || typeof scalar.value !== 'string') return;

      const place = valuePositionOf(ancestors, scalar);
      // SOPS may leave some values unencrypted.
      if (cipher.getIn(place.path) === scalar.value) return;
      if (place.path.length === 1 && HEADER.includes(String(place.path[0]))) return;
      if (!place.isAlone) {
        isWhole = false;
        return visit.BREAK;
      }

      const name = freeName(place.keys, (wanted) => isTaken(wanted) || variables.has(wanted));
      // Ichor trims the value of a reference, so the space around a text stays in the patch.
      const value = scalar.value.trim();
      variables.set(name, { name, value, file, key: place.keys.join('.'), isOwn: true });
      scalar.value = scalar.value.replace(value, () => `\${${name}}`);
      delete scalar.source;
    },
  });
  if (!isWhole) return undefined;

  // SOPS encrypts comments, too.
  if (encrypted.includes('#ENC[')) withoutRemarks(document.contents);
  document.commentBefore = null;
  document.comment = null;
  const referring = document.toString({ lineWidth: 0 });
  const values = new Map([...variables].map(([name, { value = '' }]) => [name, value]));

  return sameValues(filledPatch(referring, values), text)
    ? { text: referring, variables: [...variables.values()] }
    : undefined;
}

const HEADER = ['apiVersion', 'kind', 'name'];

interface ValuePosition {
  readonly path: readonly (string | number)[];
  /** The value's key path, by which SOPS looks it up. */
  readonly keys: readonly string[];
  readonly isAlone: boolean;
}

function valuePositionOf(ancestors: readonly unknown[], scalar: Node): ValuePosition {
  const path: (string | number)[] = [];
  let isAlone = true;

  for (const [index, ancestor] of ancestors.entries()) {
    const below = ancestors[index + 1] ?? scalar;
    if (isPair(ancestor)) path.push(keyOf(ancestor));
    if (!isSeq(ancestor)) continue;
    path.push(ancestor.items.indexOf(below));
    isAlone &&= ancestor.items.length === 1;
  }

  return { path, isAlone, keys: path.filter((step): step is string => typeof step === 'string') };
}

function keyOf({ key }: Pair): string {
  return isScalar(key) ? String(key.value) : String(key);
}

function withoutRemarks(contents: Node | null): void {
  if (contents === null) return;
  visit(contents, {
    Node(_, node) {
      node.comment = null;
      if (!isMap(node) || node.items.length > 0) node.commentBefore = null;
    },
  });
}

/** Names a variable after the last key (`machine.env.REGISTRY_TOKEN` → `REGISTRY_TOKEN`), adding parent keys if that name is taken. */
function freeName(keys: readonly string[], isTaken: (name: string) => boolean): string {
  const words = keys.map((key) => key.replaceAll(/\W+/g, '_').toUpperCase());
  for (let count = 1; count <= words.length; count += 1) {
    const name = words.slice(-count).join('_');
    if (/^[A-Z_]/.test(name) && !isTaken(name)) return name;
  }

  for (let count = 2; ; count += 1) {
    const name = `SECRET_${words.join('_')}_${count}`;
    if (!isTaken(name)) return name;
  }
}
