/**
 * Renders the nodes of one cluster. Work that nodes share (Talos' generated config, patches, serialised YAML) is done once and cached
 * for the life of the renderer. Each node's config is the same as if it were rendered alone.
 */
import { IchorError, messageOf } from '../base/errors.ts';
import { once } from '../base/once.ts';
import type { MigrationNotice } from '../talos/migrate/migrate.ts';
import type { Cluster, NodeSpec, Patch } from '../spec/model.ts';
import type { FeatureGate } from '../catalog/features/feature.ts';
import type { AddressPin } from '../spec/node-address.ts';
import { gatesOf, type ResolvedFeature } from '../spec/node-features.ts';
import { variablesIn } from '../spec/patch-variables.ts';
import { plainDocuments, typedDocuments, type Document } from '../talos/documents-text.ts';
import { noticesOf } from '../talos/documents/decode.ts';
import type { ConfigFinding } from '../talos/documents/finding.ts';
import { documentsFor } from '../talos/generate/generate.ts';
import type { LoadedPatch, PatchPart } from '../talos/patch/load-patch.ts';
import { effectiveConfig, type EffectiveConfig } from '../talos/effective/effective-config.ts';
import { createPatcher, type Patcher } from '../talos/patch/patch.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { toEmittable, encodeTyped, type ConfigDocument } from '../talos/values/document.ts';
import { plainObjectOf } from '../talos/values/plain.ts';
import { SharedValues } from '../talos/values/shared-values.ts';
import type { WriteContext } from '../talos/values/write.ts';
import { WrittenForms } from '../talos/values/written-forms.ts';
import type { Emittable } from '../talos/yaml/emit.ts';
import { withAddressPin } from './address-pin.ts';
import { etcdFormForPatch, finalEtcdForm } from './etcd-form.ts';
import { imageNeeds } from './image-needs.ts';
import { filledPatches, generateInput, settingsOf } from './layers.ts';
import type { LegacyField } from './legacy-fields.ts';
import { unknownPatchKeys } from './patch-problems.ts';
import { OlderPatches, type FormChoice } from './older-patch.ts';
import type { Fragment, Setting } from './setting.ts';
import { withSettingErrors } from './setting-problems.ts';
import type { NodeImage } from './settings/hardware.ts';
import { isNameListPath, withoutRepeatedNames } from './certificate-names.ts';

export interface RenderedNode {
  readonly node: string;
  readonly talos: string;
  /** All documents in Talos' own canonical form. Holds the cluster's secrets. */
  readonly config: string;
  /** The config including the settings that features hold back during bring-up. Absent if nothing is held back. */
  readonly released?: string;
  /** The conditions that a node must meet before it may get the `released` config. */
  readonly gates?: readonly FeatureGate[];
  /** Present if Ichor keeps the kubelet or etcd on the node's `address`. */
  readonly pin?: AddressPin;
  readonly documents: readonly Document[];
  /** The YAML trees from which `config` is written. */
  readonly trees: readonly Emittable[];
  /** The settings of the whole config. */
  readonly effective: EffectiveConfig;
  readonly warnings: readonly string[];
  /** The settings of old patches that their conversion to documents has dropped. */
  readonly losses?: readonly MigrationNotice[];
  /** Reports settings that are newer than this Ichor and are passed through unchecked. */
  readonly notices: readonly ConfigFinding[];
  /** Returns the settings that the node's image depends on, in the config format of `talos`. They contain secrets. */
  readonly imageNeeds: (talos: string) => readonly Fragment[];
}

export interface RendererInput {
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  /** All of the cluster's features, with secrets or samples in place of references. */
  readonly features: readonly ResolvedFeature[];
  /** Whether to include the feature settings that are deferred during a node's bring-up. */
  readonly hasHeldBack?: boolean;
}

/** Chooses the format of settings that Talos accepts as fields or as documents. The default is the format for a new node. */
export interface Forms {
  /** Chooses the format of each patch field. */
  readonly asDocument?: FormChoice;
  /** Cluster file settings to write as v1alpha1 fields. */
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

/** Size limit of the fragment cache, which would otherwise fill up with fragments used by a single node. */
const MAX_CACHED_FRAGMENTS = 512;

/** Renders the nodes of one Talos version. */
class TalosRenderer {
  readonly #input: RendererInput;
  readonly #patcher: Patcher;
  readonly #variables: ReadonlyMap<string, string>;
  readonly #shared = new SharedValues();
  readonly #forms = new WrittenForms(this.#shared);
  readonly #bases = new Map<string, readonly ConfigDocument[]>();
  readonly #patches = new Map<string, LoadedPatch>();
  readonly #olderPatches: OlderPatches;
  readonly #fragments = new Map<string, LoadedPatch>();

  constructor(input: RendererInput, talos: string) {
    this.#input = input;
    this.#variables = variablesIn(input.features);
    // With `keepSelectors`, a disk selector from an earlier layer survives a later patch that omits it.
    this.#patcher = createPatcher(talos, { keepSelectors: true, shared: this.#shared });
    this.#olderPatches = new OlderPatches(talos, this.#patcher.context);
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
    let typed = this.#withSettings(node, settings);
    const warnings: string[] = [];
    const losses: MigrationNotice[] = [];
    const conversion = { asDocument, onLoss: (loss: MigrationNotice): void => void losses.push(loss) };
    const steps: ConfigSnapshot[] = [{ source: 'the keys of this file', documents: typed }];
    const prepared = { role: node.role, patches: this.#olderPatches.prepare(filledPatches(node, this.#variables)) };

    for (const [index, patch] of node.patches.entries()) {
      const patched = withPatchErrors(patch, node, () => {
        const text = this.#olderPatches.adaptForNode(index, prepared, typed, conversion);
        if (text === undefined) return { documents: typed, warnings: [] };
        const loaded = this.#loadPatch(text, patch);
        if (loaded.kind === 'json' && typed.length > 1)
          throw multiDocumentPatchError(this.#base(node), steps, node.talos);
        return patcher.apply(etcdFormForPatch(typed, text, node.talos), loaded);
      });
      typed = patched.documents;
      steps.push({ source: patch, documents: typed });
      const relevant = patched.warnings.filter(({ kind, path = '' }) => kind !== 'repeated' || !isNameListPath(path));
      warnings.push(...relevant.map(({ message }) => prefixWithPosition(patch, message)));
    }

    typed = withoutRepeatedNames(typed);
    const writeContext = { ...context, forms: this.#forms };
    const { documents: all, pin } = withAddressPin(finalEtcdForm(typed, node), node, writeContext);
    const config = encodeTyped(all, writeContext);
    const gates = gatesOf(this.#input.cluster, node).map(({ gate }) => gate);

    return {
      node: node.name,
      talos: node.talos,
      config,
      ...(!hasHeldBack && gates.length > 0 && { released: this.render(node, image, forms, true).config, gates }),
      pin,
      notices: noticesOf(config, node.talos),
      // Computed lazily, because most callers need only the text.
      get documents() {
        return plainDocuments(all, writeContext);
      },
      get trees() {
        return all.map((document) => toEmittable(document, writeContext));
      },
      get effective() {
        return effectiveWithHistory(all, { steps, settings }, writeContext);
      },
      warnings,
      losses,
      imageNeeds: (talos) => imageNeeds({ ...this.#input, node, image }, talos),
    };
  }

  #withSettings(node: NodeSpec, settings: readonly Setting[]): readonly ConfigDocument[] {
    return this.#patcher.applyComposed(
      this.#base(node),
      settings.map((setting) =>
        withSettingErrors(this.#input.cluster, node, setting, () => this.#composeSetting(setting)),
      ),
    );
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

  /** Loads a user patch. Class and cluster patches are cached, because many nodes share them. */
  #loadPatch(text: string, { origin }: Patch): LoadedPatch {
    if (origin.layer.kind === 'node') return this.#patcher.load(text);

    const known = this.#patches.get(text);
    if (known !== undefined) return known;

    const patch = this.#patcher.load(text);
    if (patch.kind === 'strategic') this.#share(patch.parts);
    this.#patches.set(text, patch);
    return patch;
  }

  #composeSetting({ fragments, isOwn }: Setting): LoadedPatch {
    if (isOwn === true) return this.#patcher.compose(fragments);

    const key = fragmentsToJson(fragments);
    const known = this.#fragments.get(key);
    if (known !== undefined) return known;

    const patch = this.#patcher.compose(fragments);
    if (this.#fragments.size >= MAX_CACHED_FRAGMENTS) return patch;

    if (patch.kind === 'strategic') this.#share(patch.parts);
    this.#fragments.set(key, patch);
    return patch;
  }

  #share(parts: readonly PatchPart[]): void {
    for (const part of parts) if (part.kind === 'typed') this.#shared.addAll(part.value);
  }
}

/** A snapshot of the config, taken after the file's settings and after each patch. */
interface ConfigSnapshot {
  readonly source: string | Patch;
  readonly documents: readonly ConfigDocument[];
}

/** The earlier states are read only on demand. A config without patches has no history. */
function effectiveWithHistory(
  all: readonly ConfigDocument[],
  { steps, settings }: { readonly steps: readonly ConfigSnapshot[]; readonly settings: readonly Setting[] },
  context: WriteContext,
): EffectiveConfig {
  const effectiveOf = (documents: readonly ConfigDocument[]): EffectiveConfig =>
    effectiveConfig(documents.map((document) => plainObjectOf(document, context)));
  const final = effectiveOf(all);
  if (steps.length === 1) return final;

  const configs = steps.map(({ documents }) => once(() => effectiveOf(documents)));

  return { ...final, history: { settings, after: (count) => configs[count]?.() ?? final } };
}

/** The error for a JSON patch on a multi-document config. It names each document's source, because earlier steps may have added documents. */
function multiDocumentPatchError(
  base: readonly ConfigDocument[],
  steps: readonly ConfigSnapshot[],
  talos: string,
): IchorError {
  const sourceByKind = new Map(base.map(({ documentKind }) => [documentKind, 'Talos itself']));
  for (const { source, documents } of steps)
    for (const { documentKind } of documents)
      if (!sourceByKind.has(documentKind))
        sourceByKind.set(documentKind, typeof source === 'string' ? source : describePatch(source));

  const documents = steps.at(-1)?.documents ?? base;
  const others = [...new Set(documents.map(({ documentKind }) => documentKind))].slice(1);
  const sources = [...new Set(others.map((kind) => sourceByKind.get(kind) ?? 'an earlier patch'))];
  const listed = sources.map((source) => {
    const kinds = others.filter((kind) => (sourceByKind.get(kind) ?? 'an earlier patch') === source);
    return `${kinds.length > 3 ? `${kinds.slice(0, 3).join(', ')} and ${kinds.length - 3} more` : kinds.join(', ')} from ${source}`;
  });

  return new IchorError(
    'invalid-input',
    `Talos ${talos} accepts a JSON patch (RFC 6902) only for a single-document config, but this config has more documents: ${listed.join('; ')}`,
    { hint: 'Write it as a strategic merge: a YAML fragment with only the settings to change.' },
  );
}

function fragmentsToJson(fragments: Setting['fragments']): string {
  try {
    return JSON.stringify(fragments);
  } catch {
    // Only bigints make the first attempt throw. Always passing a replacer would be ten times as slow.
    return JSON.stringify(fragments, bigintReplacer);
  }
}

function bigintReplacer(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? { bigint: String(value) } : value;
}

/** Runs `step` for a user patch, and adds the patch's position and the node to any error. */
export function withPatchErrors<Result>(patch: Patch, node: NodeSpec, step: () => Result): Result {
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
        where: place,
        hint,
        cause: reason,
      },
    );
  }
}

function describePatch({ origin: { where } }: Patch): string {
  return where === undefined ? 'an earlier patch' : `the patch at ${where.file}:${where.line}`;
}

function prefixWithPosition({ origin: { where } }: Patch, message: string): string {
  return where === undefined ? message : `${where.file}:${where.line}:${where.column}: ${message}`;
}
