/**
 * Renders the nodes of one cluster one after another: what several of them have in common (Talos' generated config, patches, written
 * parts) is made once and kept for the life of the renderer. Each node's config is the same as if it were rendered alone.
 */
import { IchorError, messageOf } from '../base/errors.ts';
import type { Cluster, NodeSpec, Patch } from '../spec/model.ts';
import type { FeatureGate } from '../catalog/features/feature.ts';
import { gatesOf, type ResolvedFeature } from '../spec/node-features.ts';
import { filledPatch, variablesIn } from '../spec/patch-variables.ts';
import { plainDocuments, typedDocuments, type Document } from '../talos/documents-text.ts';
import { noticesOf } from '../talos/documents/decode.ts';
import type { ConfigFinding } from '../talos/documents/finding.ts';
import { documentsFor } from '../talos/generate/generate.ts';
import type { LoadedPatch, PatchPart } from '../talos/patch/load-patch.ts';
import { effectiveConfig, type EffectiveConfig } from '../talos/effective/effective-config.ts';
import { createPatcher, type Patcher } from '../talos/patch/patch.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { emittable, encodeTyped, type ConfigDocument } from '../talos/values/document.ts';
import { SharedValues } from '../talos/values/shared-values.ts';
import { WrittenForms } from '../talos/values/written-forms.ts';
import type { Emittable } from '../talos/yaml/emit.ts';
import { etcdFormForPatch, finalEtcdForm } from './etcd-form.ts';
import { imageNeeds } from './image-needs.ts';
import { generateInput, settingsOf } from './layers.ts';
import type { LegacyField } from './legacy-fields.ts';
import { unknownPatchKeys } from './patch-problems.ts';
import { OlderPatches, type FormChoice } from './older-patch.ts';
import type { Fragment, Setting } from './setting.ts';
import { atSetting } from './setting-problems.ts';
import type { NodeImage } from './settings/hardware.ts';

export interface RenderedNode {
  readonly node: string;
  readonly talos: string;
  /** All documents in Talos' own canonical form. Holds the cluster's secrets. */
  readonly config: string;
  /** The same with what features hold back from a node that comes up; absent where nothing is. */
  readonly released?: string;
  /** What a node must have before it may run `released`. */
  readonly gates?: readonly FeatureGate[];
  readonly documents: readonly Document[];
  /** The trees that `config` is the text of. */
  readonly trees: readonly Emittable[];
  /** The settings of the whole config. */
  readonly effective: EffectiveConfig;
  readonly warnings: readonly string[];
  /** Parts of it that are newer than this Ichor and carried along unchecked. */
  readonly notices: readonly ConfigFinding[];
  /** Of this config, what the node's image needs, in the words of the Talos version that runs there. Holds secrets. */
  readonly imageNeeds: (talos: string) => readonly Fragment[];
}

export interface RendererInput {
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  /** All of the cluster's features, with secrets or samples in place of references. */
  readonly features: readonly ResolvedFeature[];
  /** With what features hold back from a node that comes up. */
  readonly hasHeldBack?: boolean;
}

/** Where Talos takes a setting in two forms: which one to write. Default: as for a new node. */
export interface Forms {
  /** For the fields of patches. */
  readonly asDocument?: FormChoice | undefined;
  /** For the keys of the file. */
  readonly legacyFields?: readonly LegacyField[];
}

export interface Renderer {
  render(node: NodeSpec, image: NodeImage, forms?: Forms): RenderedNode;
}

export function createRenderer(input: RendererInput): Renderer {
  const perTalos = new Map<string, TalosRenderer>();
  return {
    render(node, image, forms) {
      let renderer = perTalos.get(node.talos);
      if (renderer === undefined) {
        renderer = new TalosRenderer(input, node.talos);
        perTalos.set(node.talos, renderer);
      }
      return renderer.render(node, image, forms);
    },
  };
}

/** Fragments that only one node has would pile up: beyond this many, further ones are not kept. */
const MOST_FRAGMENTS = 512;

/** The nodes of one Talos version. */
class TalosRenderer {
  readonly #input: RendererInput;
  readonly #patcher: Patcher;
  readonly #variables: ReadonlyMap<string, string>;
  readonly #shared = new SharedValues();
  readonly #forms = new WrittenForms(this.#shared);
  readonly #bases = new Map<string, readonly ConfigDocument[]>();
  readonly #patches = new Map<string, LoadedPatch>();
  readonly #older: OlderPatches;
  readonly #fragments = new Map<string, LoadedPatch>();

  constructor(input: RendererInput, talos: string) {
    this.#input = input;
    this.#variables = variablesIn(input.features);
    // The spec's own layers must not lose what they do not repeat: `keepSelectors`.
    this.#patcher = createPatcher(talos, { keepSelectors: true, shared: this.#shared });
    this.#older = new OlderPatches(talos, this.#patcher.context);
  }

  render(
    node: NodeSpec,
    image: NodeImage,
    forms: Forms = {},
    hasHeldBack = this.#input.hasHeldBack === true,
  ): RenderedNode {
    const patcher = this.#patcher;
    const { context } = patcher;
    const { asDocument, legacyFields = [] } = forms;
    const settings = settingsOf({ ...this.#input, node, image, hasHeldBack, legacyFields }, context.minor);
    let typed = patcher.lay(
      this.#base(node),
      settings.map((setting) => atSetting(this.#input.cluster, node, setting, () => this.#composed(setting))),
    );
    const warnings: string[] = [];
    const steps: Step[] = [{ source: 'the keys of this file', documents: typed }];
    for (const patch of node.patches) {
      const patched = atPatch(patch, node, () => {
        const text = this.#older.inWordsOf(filledPatch(patch.text, this.#variables), node, typed, asDocument);
        if (text === undefined) return { documents: typed, warnings: [] };
        const loaded = this.#loaded(text, patch);
        if (loaded.kind === 'json' && typed.length > 1) throw severalDocuments(this.#base(node), steps, node.talos);
        return patcher.apply(etcdFormForPatch(typed, text, node.talos), loaded);
      });
      typed = patched.documents;
      steps.push({ source: patch, documents: typed });
      warnings.push(...patched.warnings.map(({ message }) => placed(patch, message)));
    }
    const all = finalEtcdForm(typed, node.talos);
    const writing = { ...context, forms: this.#forms };
    const config = encodeTyped(all, writing);
    const gates = gatesOf(this.#input.cluster, node).map(({ gate }) => gate);
    const isWhole = hasHeldBack || gates.length === 0;
    return {
      node: node.name,
      talos: node.talos,
      config,
      ...(isWhole ? {} : { released: this.render(node, image, forms, true).config, gates }),
      notices: noticesOf(config, node.talos),
      // Most callers want the text alone.
      get documents() {
        return plainDocuments(all, writing);
      },
      get trees() {
        return all.map((document) => emittable(document, writing));
      },
      get effective() {
        return effectiveConfig(plainDocuments(all, writing).map(({ value }) => value));
      },
      warnings,
      imageNeeds: (talos) => imageNeeds({ ...this.#input, node, image }, talos),
    };
  }

  #base(node: NodeSpec): readonly ConfigDocument[] {
    const { cluster, bundle } = this.#input;
    const request = generateInput(cluster, node, bundle);
    const key = JSON.stringify([node.role, request.kubernetes, request.options]);
    const known = this.#bases.get(key);
    if (known !== undefined) return known;
    const { context } = this.#patcher;
    const base = typedDocuments(documentsFor(request, node.role), context);
    this.#share(base);
    this.#bases.set(key, base);
    return base;
  }

  /** One of the person's patches. Those of a class or of the cluster reach many nodes. */
  #loaded(text: string, { origin }: Patch): LoadedPatch {
    if (origin.layer.kind === 'node') return this.#patcher.load(text);
    const known = this.#patches.get(text);
    if (known !== undefined) return known;
    const patch = this.#patcher.load(text);
    if (patch.kind === 'strategic') this.#share(patch.parts);
    this.#patches.set(text, patch);
    return patch;
  }

  #composed({ fragments, isOwn }: Setting): LoadedPatch {
    if (isOwn === true) return this.#patcher.compose(fragments);
    const key = textOf(fragments);
    const known = this.#fragments.get(key);
    if (known !== undefined) return known;
    const patch = this.#patcher.compose(fragments);
    if (this.#fragments.size >= MOST_FRAGMENTS) return patch;
    if (patch.kind === 'strategic') this.#share(patch.parts);
    this.#fragments.set(key, patch);
    return patch;
  }

  #share(parts: readonly PatchPart[]): void {
    for (const part of parts) if (part.kind === 'typed') this.#shared.addAll(part.value);
  }
}

/** A stage of the config: after the keys of the file, and then after each patch. */
interface Step {
  readonly source: string | Patch;
  readonly documents: readonly ConfigDocument[];
}

/** Each patch meets the config that the steps before have left, not the one that Talos would generate. */
function severalDocuments(base: readonly ConfigDocument[], steps: readonly Step[], talos: string): IchorError {
  const brought = new Map(base.map(({ documentKind }) => [documentKind, 'Talos itself']));
  for (const { source, documents } of steps)
    for (const { documentKind } of documents)
      if (!brought.has(documentKind)) brought.set(documentKind, typeof source === 'string' ? source : placeOf(source));
  const documents = steps.at(-1)?.documents ?? base;
  const others = [...new Set(documents.map(({ documentKind }) => documentKind))].slice(1);
  const sources = [...new Set(others.map((kind) => brought.get(kind) ?? 'an earlier patch'))];
  const listed = sources.map((source) => {
    const kinds = others.filter((kind) => (brought.get(kind) ?? 'an earlier patch') === source);
    return `${kinds.length > 3 ? `${kinds.slice(0, 3).join(', ')} and ${kinds.length - 3} more` : kinds.join(', ')} from ${source}`;
  });
  return new IchorError(
    'invalid-input',
    `Talos ${talos} takes a JSON patch (RFC 6902) for a config of one document only, and by then there are others: ${listed.join('; ')}`,
    { hint: 'Write it as a strategic merge: the part of the config that is to change, as YAML.' },
  );
}

function textOf(fragments: Setting['fragments']): string {
  try {
    return JSON.stringify(fragments);
  } catch {
    // Only big numbers are refused; a replacer for them makes all others ten times as slow.
    return JSON.stringify(fragments, numbersApart);
  }
}

function numbersApart(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? { bigint: String(value) } : value;
}

/** Runs a step of one of the person's patches. A refusal names the patch's place and the node. */
export function atPatch<Result>(patch: Patch, node: NodeSpec, step: () => Result): Result {
  const { where } = patch.origin;
  try {
    return step();
  } catch (reason) {
    const [unknown] = unknownPatchKeys(patch, node);
    const hint = unknown?.hint ?? (reason instanceof IchorError ? reason.hint : undefined);
    const place = unknown?.where ?? where;
    throw new IchorError(
      'invalid-input',
      `this patch does not fit the config of ${node.name} (Talos ${node.talos}): ${unknown?.message ?? messageOf(reason)}`,
      {
        ...(place === undefined ? {} : { where: place }),
        ...(hint === undefined ? {} : { hint }),
        cause: reason,
      },
    );
  }
}

function placeOf({ origin: { where } }: Patch): string {
  return where === undefined ? 'an earlier patch' : `the patch at ${where.file}:${where.line}`;
}

function placed({ origin: { where } }: Patch, message: string): string {
  return where === undefined ? message : `${where.file}:${where.line}:${where.column}: ${message}`;
}
