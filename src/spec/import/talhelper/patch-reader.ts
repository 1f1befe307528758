/** Reads a talhelper project's patches, manifests and files, inline or referenced, and substitutes their variables. */
import { IchorError } from '../../../base/errors.ts';
import { filledPatch } from '../../patch-variables.ts';
import type { ImportNote } from '../note.ts';
import { asText, plainDocuments, recordList, refuseLostValues, textList } from '../plain-yaml.ts';
import type { PlainMap } from '../plain-yaml.ts';
import type { Remark } from '../remarks.ts';
import { linesOf, type FileComment } from './comments.ts';
import { jsonPatchToMerge } from './operations.ts';
import { chompFinalBlockScalar, valueAtPlace, sameValues } from './patch-text.ts';
import type { ProjectFile, ProjectSource } from './project.ts';
import type { ProjectVariables } from './project-variables.ts';
import { withoutComments } from './substitute.ts';
import { NEWEST } from '../../../catalog/versions.ts';
import { Malformed } from '../../../talos/yaml/malformed.ts';
import { inlinePatchText, writtenPatchError, type WrittenPatch } from './patch-error.ts';

/** A patch with its variables substituted, and its source. */
export interface PatchSource {
  readonly text: string;
  /** The text with secret variables left as `${NAME}`. Undefined if that form cannot be derived. */
  readonly referring?: string;
  readonly origin?: WrittenPatch;
  /** The original `@path`. Set if the file can be used unchanged. */
  readonly reference?: string;
  readonly place: string;
  /** The source file. Set if it could be referenced directly, except that it contains variables. */
  readonly asWritten?: { readonly reference: string; readonly text: string };
  /** The text was decrypted, and its free texts go into the file of variables. */
  readonly isForeign?: boolean;
  /** The raw text of an extra manifest, which is what talhelper uses. */
  readonly written?: string;
  /** The comments on the patch in talconfig.yaml. */
  readonly remarks?: readonly Remark[];
}

export interface PatchReaderDeps {
  readonly source: ProjectSource;
  readonly variables: ProjectVariables;
  readonly notes: ImportNote[];
  /** talconfig.yaml as it is saved. */
  readonly written: string;
  /** The comments in talconfig.yaml. */
  readonly comments: readonly FileComment[];
  /** talconfig.yaml with secret variables left as `${NAME}`. */
  readonly referring: unknown;
}

export class PatchReader {
  readonly #deps: PatchReaderDeps;

  constructor(deps: PatchReaderDeps) {
    this.#deps = deps;
  }

  async patches(list: unknown, place: string): Promise<readonly PatchSource[]> {
    const found: PatchSource[] = [];
    for (const [index, written] of textList(list).entries()) {
      const here = `${place}[${index}]`;
      const origin = await this.#originOf(written, here);
      refuseLostValues(origin.read(), origin.file);

      const patch = await this.#patch(written, here).catch((reason: unknown) => {
        throw (reason instanceof Malformed && writtenPatchError(origin, NEWEST.patch)) || reason;
      });

      if (patch !== undefined) found.push({ ...patch, ...this.#remarksAt(here), origin });
    }

    return found;
  }

  async #patch(written: string, place: string): Promise<PatchSource | undefined> {
    const patch = written.startsWith('@')
      ? await this.#patchFile(written.slice(1).trim(), place)
      : await this.#inlinePatch(written, place);

    return this.#isPatch(patch, place) ? this.#asStrategicMerge(patch, place) : undefined;
  }

  async #originOf(written: string, place: string): Promise<WrittenPatch> {
    const { source, written: talconfig } = this.#deps;
    if (!written.startsWith('@')) return { file: source.file, read: () => inlinePatchText(talconfig, place) };

    const path = written.slice(1).trim();
    const { text } = await this.#requireFile(path, place);

    return { file: path, read: () => text };
  }

  #remarksAt(place: string): Pick<PatchSource, 'remarks'> {
    const remarks = this.#deps.comments.flatMap((comment) =>
      comment.place === place ? [{ path: [], ...linesOf(comment) }] : [],
    );
    return remarks.length > 0 ? { remarks } : {};
  }

  /** talhelper appends these files to the config verbatim, without substituting variables. */
  async manifests(files: readonly string[], place: string): Promise<readonly PatchSource[]> {
    const manifests = await this.patches(files.map(asReference), place);
    return Promise.all(
      manifests.map(async (manifest) => {
        const written = (await this.#deps.source.read(manifest.place))?.text;
        return written === undefined ? manifest : { ...manifest, written };
      }),
    );
  }

  /** Reads list entries, replacing an `@file` in `field` with the file's content. */
  async contents(list: unknown, place: string, field: string): Promise<readonly PlainMap[]> {
    const entries: PlainMap[] = [];
    for (const [index, entry] of recordList(list).entries()) {
      const { skipEnvsubst, ...rest } = entry;
      const written = asText(entry[field]);
      if (written?.startsWith('@') !== true) {
        entries.push(rest);
        continue;
      }

      const path = written.slice(1).trim();
      const here = `${place}[${index}].${field}`;
      const file = await this.#requireFile(path, here);
      const text =
        skipEnvsubst === true ? file.text : this.#deps.variables.filled(withoutComments(file.text, path), here);
      if (file.isSecret) this.#keepEncrypted(text, here, path);
      entries.push({ ...rest, [field]: text });
    }

    return entries;
  }

  /** Without a file to encrypt it into, the text needs the user's consent. */
  #keepEncrypted(text: string, place: string, path: string): void {
    const { source, variables } = this.#deps;

    if (source.variablesFile === undefined) variables.noteSecret(place, path);
    else variables.decryptedTexts.push(text);
  }

  /** An empty text or a plain scalar is not a patch. */
  #isPatch({ text }: PatchSource, place: string): boolean {
    if (text.includes('{{')) return true;

    const documents = plainDocuments(text);
    if (documents.length === 0) return false;
    if (documents.some((value) => typeof value === 'object')) return true;

    this.#deps.notes.push({
      kind: 'lost',
      place: `${this.#deps.source.file}: ${place}`,
      what: JSON.stringify(text.slice(0, 60)),
      reason: 'it is neither a patch nor the name of a file that exists',
    });

    return false;
  }

  /** Converts a JSON patch to an equivalent strategic merge, which works on any config. */
  #asStrategicMerge(patch: PatchSource, place: string): PatchSource {
    const text = jsonPatchToMerge(patch.text);
    if (text === undefined) return patch;

    const referring = patch.referring === undefined ? undefined : jsonPatchToMerge(patch.referring);
    this.#deps.notes.push({
      kind: 'changed',
      place: `${this.#deps.source.file}: ${place}`,
      what: 'a JSON patch',
      reason:
        'it was converted to an equivalent strategic merge: Talos and talhelper reject JSON patches when a config has several documents',
    });
    const { isForeign = false } = patch;

    return { text, place: patch.place, isForeign: isForeign || undefined, referring };
  }

  /** Talos' loader also accepts a path without @. Variables are not substituted in such a file. */
  async #inlinePatch(written: string, place: string): Promise<PatchSource> {
    const isPath = /^[^\s:{}[\]]+$/.test(written.trim());
    const file = isPath ? await this.#deps.source.read(written.trim()) : undefined;
    if (file === undefined) {
      const text = chompFinalBlockScalar(written);
      const referring = this.#deps.referring === undefined ? text : asText(valueAtPlace(this.#deps.referring, place));
      return { text, place: `${this.#deps.source.file}: ${place}`, ...this.#textWithReferences(text, referring) };
    }

    if (file.isSecret) return this.#encryptedPatch(file, written.trim(), place);

    return { text: file.text, place: written.trim(), reference: `@${written.trim()}` };
  }

  async #patchFile(path: string, place: string): Promise<PatchSource> {
    const file = await this.#requireFile(path, place);
    const text = file.text.includes('$')
      ? this.#deps.variables.filled(withoutComments(file.text, path), path)
      : file.text;
    if (file.isSecret) return this.#encryptedPatch({ ...file, text }, path, place);

    const closed = chompFinalBlockScalar(text);
    const isUsableVerbatim = !text.includes('{{') && (closed === file.text || sameValues(closed, file.text));
    if (isUsableVerbatim) return { text: file.text, place: path, reference: `@${path}` };

    const isPlain = !text.includes('{{');
    const referring = this.#deps.variables.referring(withoutComments(file.text, path)) ?? closed;

    return {
      text: closed,
      place: path,
      ...this.#textWithReferences(closed, referring),
      asWritten: isPlain ? { reference: `@${path}`, text: file.text } : undefined,
    };
  }

  #encryptedPatch(file: ProjectFile, path: string, place: string): PatchSource {
    const referring = this.#deps.variables.referringToFile(path, file);
    const patch = { text: chompFinalBlockScalar(file.text), place: path };
    if (referring !== undefined) return { ...patch, referring };

    this.#deps.variables.noteSecret(place, path);
    return { ...patch, isForeign: this.#deps.source.variablesFile !== undefined };
  }

  /** Keeps the `${NAME}` form only if filling it in gives the same patch. A multi-line value may have added YAML structure. */
  #textWithReferences(text: string, written: string | undefined): Pick<PatchSource, 'referring'> {
    if (written === undefined || text.includes('{{')) return {};
    const referring = chompFinalBlockScalar(written);
    const isSame = referring === text || sameValues(filledPatch(referring, this.#deps.variables.values()), text);
    return isSame ? { referring } : {};
  }

  async #requireFile(path: string, place: string): Promise<ProjectFile> {
    const file = await this.#deps.source.read(path);
    if (file !== undefined) return file;
    throw new IchorError(
      'not-found',
      `${path}, referenced by ${place} of ${this.#deps.source.file}, cannot be read: there is no such file`,
    );
  }
}

function asReference(path: string): string {
  return path.startsWith('@') ? path : `@${path}`;
}
