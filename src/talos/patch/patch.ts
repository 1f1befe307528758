/**
 * Patches configs as `talosctl machineconfig patch` does, byte for byte and with the same refusals, and reports effects of such a patch
 * that nobody intended.
 */
import { IchorError, messageOf } from '../../base/errors.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import { noticesOf } from '../documents/decode.ts';
import type { ConfigFinding } from '../documents/finding.ts';
import { plainDocuments, typedDocuments } from '../documents-text.ts';
import type { Document } from '../documents-text.ts';
import { contextFor, toEmittable, LEGACY_KIND, readDocuments } from '../values/document.ts';
import type { ConfigDocument } from '../values/document.ts';
import type { ReadContext } from '../values/read.ts';
import type { SharedValues } from '../values/shared-values.ts';
import { dialectOf } from '../yaml/dialect.ts';
import { emit } from '../yaml/emit.ts';
import { parseDocuments } from '../yaml/parse.ts';
import { repeatedElements } from './duplicates.ts';
import { applyJsonPatch } from './json-patch.ts';
import type { JsonOperation } from './json-patch.ts';
import { jsonOfYaml11 } from './json-value.ts';
import { yamlOfJson } from './json-yaml.ts';
import { composePatch, joinPatches, loadPatch } from './load-patch.ts';
import type { LoadedPatch } from './load-patch.ts';
import { MergeMemo } from './merge-memo.ts';
import type { MergeContext } from './merge-place.ts';
import { SkippableTypes } from './quiet-types.ts';
import { atStage, PatchRefused } from './refusal.ts';
import { assembleDocuments, mergeParts } from './strategic.ts';
import type { PatchedDocument, StrategicContext } from './strategic.ts';

export interface PatchWarning {
  /**
   * `lost`: Talos' rules dropped a value that the patch does not mention; `repeated`: a list now holds the same element twice;
   * `unloadable`: the result is printed, but Talos cannot load it.
   */
  readonly kind: 'lost' | 'repeated' | 'unloadable';
  /** The config path, such as `UserVolumeConfig data.provisioning.minSize`. */
  readonly path: string;
  readonly message: string;
}

export interface PatchOptions {
  /** Keeps disk selectors and sizes that a patch does not mention, instead of losing them as Talos does. */
  readonly keepSelectors?: boolean;
  /**
   * Reloads and re-encodes the result, as `talosctl gen config` does. The output of a JSON patch is then validated and put in Talos' key
   * order. `talosctl machineconfig patch` skips this step.
   */
  readonly readsResult?: boolean;
}

export interface PatcherOptions extends PatchOptions {
  /** Values that many configs have in common. With `keepSelectors`, merges of two shared values are cached. */
  readonly shared?: SharedValues;
}

export interface PatchedText {
  readonly text: string;
  readonly warnings: readonly PatchWarning[];
  /** Kinds and fields of a Talos newer than the known ones, which are carried along unchecked. */
  readonly notices: readonly ConfigFinding[];
}

export interface PatchedDocuments {
  readonly documents: readonly Document[];
  readonly warnings: readonly PatchWarning[];
}

export interface PatchedConfig {
  readonly documents: readonly ConfigDocument[];
  readonly warnings: readonly PatchWarning[];
}

/**
 * Reads patches once and applies them to many configs of one Talos version. Documents go in and come out in memory, without a text in
 * between. Values that a patch does not touch stay the same object.
 */
export interface Patcher {
  readonly context: ReadContext;
  load(text: string): LoadedPatch;
  /** Builds a patch from plain documents and v1alpha1 fragments. */
  compose(fragments: readonly unknown[]): LoadedPatch;
  apply(documents: readonly ConfigDocument[], patch: LoadedPatch): PatchedConfig;
  /** Applies composed patches in order, like `apply` but without warnings. */
  applyComposed(documents: readonly ConfigDocument[], patches: readonly LoadedPatch[]): readonly ConfigDocument[];
}

/** `talos` is a version or minor. The patcher's methods throw `PatchRefused`. */
export function createPatcher(talos: string, options: PatcherOptions = {}): Patcher {
  const context = contextFor(talos);
  const run = new PatchRun(context, createMergeSettings(context, options));

  return {
    context,
    load: (text) => loadNamed('the patch', text, context),
    compose: (fragments) => atStage('load-patch', 'the patch', () => composePatch(fragments, context)),
    apply(documents, patch) {
      run.takeWarnings();
      const patched = run.finish(run.apply({ kind: 'documents', documents }, patch));
      return { documents: patched, warnings: run.takeWarnings() };
    },
    applyComposed: (documents, patches) =>
      run.finish({ kind: 'documents', documents: run.applyComposed(documents, patches) }),
  };
}

/** Applies patch texts to a config text. `talos` is a full version or a minor. Throws `PatchRefused` if a patch is rejected. */
export function patchConfig(
  text: string,
  patches: readonly string[],
  talos: string,
  options: PatchOptions = {},
): PatchedText {
  const context = contextFor(talos);
  const run = new PatchRun(context, createMergeSettings(context, options));
  const loaded = loadAll(patches, context);
  let state: State = { kind: 'text', text };
  for (const { patch, name } of loaded) state = run.apply(state, patch, name);
  if (options.readsResult === true) state = { kind: 'documents', documents: run.finish(state) };
  const result = state.kind === 'text' ? state.text : run.encode(state.documents);
  if (state.kind === 'text' && loaded.length > 0) run.checkLoads(result);

  return { text: result, warnings: run.warnings, notices: noticesOf(result, talos) };
}

/** Like `patchConfig`, but takes and returns documents instead of text. */
export function applyPatches(
  documents: readonly Document[],
  patches: readonly string[],
  talos: string | TalosMinor,
  options: PatchOptions & {
    /** What errors call the patches. Default: their numbers. */
    readonly names?: readonly string[];
  } = {},
): PatchedDocuments {
  const context = contextFor(talos);
  const run = new PatchRun(context, createMergeSettings(context, options));
  let state: State = { kind: 'documents', documents: typedDocuments(documents, context) };
  for (const { patch, name } of loadAll(patches, context, options.names)) state = run.apply(state, patch, name);
  return { documents: plainDocuments(run.finish(state), context), warnings: run.warnings };
}

interface NamedPatch {
  readonly name: string;
  readonly patch: LoadedPatch;
}

/** JSON patches that follow one another are applied as one, named after the first. */
function loadAll(
  patches: readonly string[],
  context: ReadContext,
  names: readonly string[] = [],
): readonly NamedPatch[] {
  const joined: NamedPatch[] = [];
  for (const [index, text] of patches.entries()) {
    const name = names[index] ?? (patches.length === 1 ? 'the patch' : `patch ${index + 1}`);
    const patch = loadNamed(name, text, context);
    const last = joined.at(-1);
    const both = last === undefined ? undefined : joinPatches(last.patch, patch);
    if (last === undefined || both === undefined) joined.push({ name, patch });
    else joined[joined.length - 1] = { name: last.name, patch: both };
  }

  return joined;
}

function loadNamed(name: string, text: string, context: ReadContext): LoadedPatch {
  return atStage('load-patch', name, () => loadPatch(text, context));
}

type MergeSettings = Omit<MergeContext, 'lost'>;

function createMergeSettings({ minor, patch, table }: ReadContext, options: PatcherOptions): MergeSettings {
  const keepsSelectors = options.keepSelectors === true;
  return {
    minor,
    patch,
    table,
    keepsSelectors,
    quiet: new SkippableTypes(minor, table),
    memo: keepsSelectors && options.shared !== undefined ? new MergeMemo(options.shared) : undefined,
  };
}

type State =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'documents'; readonly documents: readonly PatchedDocument[] };

class PatchRun {
  readonly warnings: PatchWarning[] = [];
  readonly #context: StrategicContext;
  /** The patch that added each document. Used in the error if the document makes a later patch fail. */
  readonly #addedBy = new Map<string, string>();

  /** Document lists that are already validated and ordered. */
  readonly #validated = new WeakSet<readonly PatchedDocument[]>();

  constructor(context: ReadContext, merging: MergeSettings) {
    this.#context = { ...context, merging: { ...merging, lost: (path) => this.#warnLost(path.join('.')) } };
  }

  apply(state: State, patch: LoadedPatch, name = 'the patch'): State {
    if (patch.kind === 'json') {
      const text = state.kind === 'text' ? state.text : this.encode(state.documents);
      return { kind: 'text', text: atStage('apply', name, () => this.#applyJson(text, patch.operations)) };
    }

    const before = state.kind === 'text' ? this.read(state.text) : state.documents;
    const documents = withPatchName(name, () =>
      this.#assembleIfChanged(before, mergeParts(before, patch.parts, this.#context)),
    );

    for (const document of documents) {
      if (before.includes(document)) continue;
      const title = titleOf(document);
      if (!before.some((other) => titleOf(other) === title)) this.#addedBy.set(title, name);
    }

    this.#warnRepeated(before, documents);
    return { kind: 'documents', documents };
  }

  applyComposed(documents: readonly ConfigDocument[], patches: readonly LoadedPatch[]): readonly PatchedDocument[] {
    let merged: readonly PatchedDocument[] = documents;
    for (const patch of patches) {
      if (patch.kind === 'json')
        throw new IchorError('internal', 'JSON patch operations cannot be merged into documents');
      merged = mergeParts(merged, patch.parts, this.#context);
    }

    return this.#assembleIfChanged(documents, merged);
  }

  /** Skips revalidation if only the v1alpha1 document changed, as with most patches. */
  #assembleIfChanged(
    before: readonly PatchedDocument[],
    merged: readonly PatchedDocument[],
  ): readonly PatchedDocument[] {
    const isStillValid =
      this.#validated.has(before) &&
      merged.length === before.length &&
      merged.every((document, index) => document === before[index] || isLegacy(document, before[index]));
    const documents = isStillValid ? merged : assembleDocuments(merged, this.#context);
    this.#validated.add(documents);

    return documents;
  }

  read(text: string): readonly ConfigDocument[] {
    return atStage('apply', 'the config', () => readDocuments(text, this.#context));
  }

  encode(documents: readonly PatchedDocument[]): string {
    const dialect = dialectOf(this.#context.minor);
    const texts = documents.map((document) => {
      if (document.kind !== 'selector') return emit(toEmittable(document, this.#context), dialect);
      if (document.name !== '') throw this.#missingDeleteTargetError(document.documentKind);

      this.warnings.push({
        kind: 'unloadable',
        path: document.documentKind,
        message: `the delete of ${document.documentKind} found nothing and leaves an empty document, which Talos cannot load`,
      });

      return '{}\n';
    });

    return texts.join('---\n');
  }

  /** Throws for the empty document that Talos leaves after an unmatched delete, which has no typed form. */
  finish(state: State): readonly ConfigDocument[] {
    const documents = state.kind === 'documents' ? state.documents : this.read(state.text);
    if (documents.every(isConfig)) return documents;
    const kind = documents.find((document) => !isConfig(document))?.documentKind ?? '';
    throw this.#missingDeleteTargetError(kind);
  }

  /** The warnings since the last call. */
  takeWarnings(): readonly PatchWarning[] {
    return this.warnings.splice(0);
  }

  /** Talos does not check JSON patches against the schema: the result may be one that it cannot load. */
  checkLoads(text: string): void {
    try {
      readDocuments(text, this.#context);
    } catch (error) {
      this.warnings.push({
        kind: 'unloadable',
        path: '',
        message: `Talos cannot load the result: ${messageOf(error)}`,
      });
    }
  }

  #applyJson(text: string, operations: readonly JsonOperation[]): string {
    const roots = parseDocuments(text, this.#context.minor);
    const [root] = roots;
    if (root === undefined || roots.length !== 1) throw this.#multiDocumentError(text, roots.length);
    return yamlOfJson(applyJsonPatch(jsonOfYaml11(root), operations));
  }

  /** The error for a JSON patch on several documents, including any added by earlier patches. */
  #multiDocumentError(text: string, count: number): IchorError {
    const patches = [...new Set(this.#addedBy.values())];
    const addedDocuments = [...this.#addedBy].map(([title, name]) => `${title} (${name})`).join(', ');
    const own = count - this.#addedBy.size;
    const why =
      own <= 1 && addedDocuments !== ''
        ? `earlier patches added ${addedDocuments}`
        : `the config holds ${count} documents`;
    const advice =
      own <= 1 && addedDocuments !== '' ? `Put the patch before ${patches[0] ?? ''}, or write it` : 'Write it';

    return new IchorError(
      'invalid-input',
      `a JSON patch (RFC 6902) works only on a single-document config, and ${text.trim() === '' ? 'the config is empty' : why}`,
      { hint: `${advice} as a strategic merge: the part of the config to change, as YAML.` },
    );
  }

  #missingDeleteTargetError(kind: string): PatchRefused {
    return new PatchRefused(
      'panic',
      `the delete of ${kind} found no such document, which crashes the patcher of Talos ${this.#context.minor}`,
      {
        hint: 'Remove the delete, or target a document that exists in the config.',
      },
    );
  }

  #warnLost(path: string): void {
    this.warnings.push({
      kind: 'lost',
      path,
      message: `Talos's merge rules drop ${path}, because the patch does not repeat it`,
    });
  }

  #warnRepeated(before: readonly PatchedDocument[], after: readonly PatchedDocument[]): void {
    for (const path of repeatedElements(before, after)) {
      this.warnings.push({
        kind: 'repeated',
        path,
        message: `${path} now holds the same element more than once; was the patch applied before?`,
      });
    }
  }
}

/** Prefixes an error with the patch's name, if there are several patches. */
function withPatchName<Result>(name: string, step: () => Result): Result {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof PatchRefused) || name === 'the patch') throw error;
    const { stage, message, hint, cause } = error;
    throw new PatchRefused(stage, `${name}: ${message}`, { cause, hint });
  }
}

function titleOf({ documentKind, name }: PatchedDocument): string {
  return name === '' ? documentKind : `${documentKind} ${name}`;
}

function isConfig(document: PatchedDocument): document is ConfigDocument {
  return document.kind !== 'selector';
}

function isLegacy(document: PatchedDocument, before: PatchedDocument | undefined): boolean {
  return document.kind === 'typed' && document.documentKind === LEGACY_KIND && before?.documentKind === LEGACY_KIND;
}
