/**
 * Migrates patches written for Talos before 1.14. Since 1.14, a field such as `machine.kubelet` conflicts with the document that replaces it,
 * and every generated config has those documents. Applying such patches as documents lets users raise `talos:` without editing them. Nodes
 * installed with an older version are compared in that version's format.
 */
import { isAtLeastMinor } from '../catalog/version.ts';
import { IchorError } from '../base/errors.ts';
import type { NodeSpec, Patch } from '../spec/model.ts';
import { divideByRole, type DividedPatch } from '../talos/migrate/by-role.ts';
import { migrateConfig, type MigrationNotice } from '../talos/migrate/migrate.ts';
import { excludesField } from '../talos/validate/rules/conflicts.ts';
import type { ConfigDocument } from '../talos/values/document.ts';
import type { WriteContext } from '../talos/values/write.ts';
import { deletedKinds, deletesAnything } from '../spec/deleted-documents.ts';
import { withAliasesWrittenOut } from './written-out-aliases.ts';
import { adaptLegacyFields } from './fitted-patch.ts';
import { isShadowed, mayBeShadowed, withFieldsJoined } from './split-fields.ts';
import { patchedValues, patchesKey } from '../spec/patched.ts';
import { memoizeByObject, once } from '../base/once.ts';
import { isEmptyYaml } from '../base/yaml-text.ts';
import { matchSettings, legacyField } from '../talos/settings/setting.ts';
import { API_SERVER } from '../talos/settings/rows/control-plane.ts';

/** Pairs a field of a patch with the document kinds that can replace it. */
export interface MovedField {
  /** The field's dotted path, such as `machine.env`. */
  readonly path: string;
  readonly kinds: readonly string[];
}

/** Decides whether to write a field as a document, if Talos accepts both formats. Undefined treats the field like the rest of its patch. */
export type FormChoice = (field: MovedField) => boolean | undefined;

interface Conversion {
  readonly asDocument?: FormChoice;
  /** Gets each setting that the conversion drops. */
  readonly onLoss?: (loss: MigrationNotice) => void;
}

interface MigratedPatch {
  readonly text: string;
  readonly fields: readonly MovedField[];
  /** The settings that the documents lack. */
  readonly losses: readonly MigrationNotice[];
  readonly hasControlPlaneDocuments: boolean;
}

/** Describes the node for which a patch is converted. */
interface Target extends Pick<NodeSpec, 'role' | 'patches'> {
  /** The documents to which the patch is applied. */
  readonly baseDocuments: readonly ConfigDocument[];
  /** The kinds of those documents. */
  readonly present: readonly string[];
}

/** The patches of a node that are migrated whole. */
interface WholePatches {
  /** Each with its position among the node's patches. */
  readonly patches: readonly (readonly [Patch, number])[];
  readonly addedKinds: ReadonlySet<string>;
}

const wholePatchesOf = memoizeByObject<readonly Patch[], Map<string, WholePatches>>(() => new Map());

export class OlderPatches {
  readonly #talos: string;
  readonly #context: WriteContext;
  readonly #known = new Map<string, MigratedPatch>();
  readonly #divided = new Map<string, DividedPatch>();

  constructor(talos: string, context: WriteContext) {
    this.#context = context;
    this.#talos = talos;
  }

  /** Returns the patches as `adaptForNode` takes them, one for each of `patches`. */
  prepare(patches: readonly Patch[]): readonly Patch[] {
    return isAtLeastMinor(this.#context.minor, FIRST_DOCUMENT_MINOR) ? withFieldsJoined(patches) : patches;
  }

  /**
   * Converts the patch at `index` to fit `baseDocuments`, the documents it is applied to. A patch without conflicts is unchanged. Returns
   * undefined if nothing in the patch applies to this node.
   */
  adaptForNode(
    index: number,
    { role, patches }: Pick<NodeSpec, 'role' | 'patches'>,
    baseDocuments: readonly ConfigDocument[],
    options: Conversion = {},
  ): string | undefined {
    const patch = patches[index];
    if (patch === undefined || patch.text === '') return undefined;
    if (!isAtLeastMinor(this.#context.minor, FIRST_DOCUMENT_MINOR)) return patch.text;

    const hasFields = patchedValues({ patches: [patch] }).some(({ kind }) => kind === 'v1alpha1');
    const present = baseDocuments.map(({ documentKind }) => documentKind);
    const text = hasFields ? this.#convert(patch, { role, patches, baseDocuments, present }, options) : patch.text;

    // A worker ignores the legacy API server fields, but rejects the equivalent documents.
    const isDivided = role === 'worker' && (hasFields || patch.origin.layer.kind !== 'node');
    const { all, controlPlanes } = isDivided
      ? this.#divided.getOrInsertComputed(text, divideByRole)
      : { all: text, controlPlanes: '' };
    if (isEmptyYaml(all)) return undefined;

    return controlPlanes === '' ? text : all;
  }

  #convert(patch: Patch, target: Target, { asDocument, onLoss }: Conversion): string {
    const text = adaptLegacyFields(patch.text, target.baseDocuments, this.#context);
    const { fields } = this.#migrate(text, []);
    const needsMigration = this.#migrationRule(patch, text, target);
    const kept = fields.filter((field) => !(asDocument?.(field) ?? needsMigration(field))).map(({ path }) => path);
    if (kept.length === fields.length) return text;

    const migrated = this.#migrate(text, kept);
    // A worker ignores the fields of the control plane.
    for (const loss of migrated.losses)
      if (target.role === 'controlplane' || !API_SERVER.has(legacyField(loss.path))) onLoss?.(loss);

    return migrated.text;
  }

  /**
   * Returns the test of whether a field of the patch must become a document. Unless the whole patch is migrated, that is only so if a document
   * in the config, or in a patch that is migrated whole, replaces, excludes or overrides the field.
   */
  #migrationRule(patch: Patch, text: string, target: Target): (field: MovedField) => boolean {
    const isWhole = this.#isMigratedWhole(text, target);
    const lossyPaths = this.#migrate(text, [])
      .losses.map(({ path }) => path)
      .filter((path) => PARTLY_MIGRATED_FIELDS.includes(path));
    const position = target.patches.indexOf(patch);
    const whole = once(() => this.#wholePatches(target));

    const isExcluded = ({ path }: MovedField): boolean =>
      [...target.present, ...whole().addedKinds].some((kind) => excludesField(kind, path));
    const isOverridden = ({ path }: MovedField): boolean =>
      mayBeShadowed(path) &&
      whole().patches.some(([other, index]) => other !== patch && isShadowed(path, patch, other, index > position));

    return (field) =>
      (isWhole && !needsLegacyHeaders(field, target)) ||
      isReplaced(field, target) ||
      (!isDocumentDeleted(field, target) && !lossyPaths.includes(field.path) && isExcluded(field)) ||
      isOverridden(field);
  }

  /** Each patch of a node asks for this, and the answer changes only with the kinds of documents that the config has. */
  #wholePatches(target: Target): WholePatches {
    const known = wholePatchesOf(target.patches);
    const key = [this.#talos, target.role, ...new Set(target.present)].join(' ');
    const found = known.get(key) ?? this.#findWholePatches(target);
    known.set(key, found);

    return found;
  }

  #findWholePatches(target: Target): WholePatches {
    const moved = target.patches.flatMap((other, index) =>
      this.#isMigratedWhole(other.text, target)
        ? this.#migrate(other.text, []).fields.map((field) => ({ ...field, other, index }))
        : [],
    );

    return {
      addedKinds: new Set(moved.flatMap(({ kinds }) => kinds)),
      patches: [...new Map(moved.map(({ other, index }) => [other, index]))],
    };
  }

  #isMigratedWhole(text: string, target: Target): boolean {
    // A deletion in any patch signals that the user wants to keep the legacy fields wherever Talos accepts them.
    if (deletesAnything(target)) return false;

    const { fields, hasControlPlaneDocuments } = this.#migrate(text, []);
    return fields.some((field) => isReplaced(field, target)) || (target.role === 'worker' && hasControlPlaneDocuments);
  }

  /** Migrates all fields but those at the paths in `except`. The result is cached, since many nodes share a patch. */
  #migrate(text: string, except: readonly string[]): MigratedPatch {
    const key = `${except.join(' ')}\n${text}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const migration = migratePatch(text, this.#talos, except);
    this.#known.set(key, migration);
    return migration;
  }
}

/** Returns true if the config has a Kubernetes document that takes the field's place, and no patch deletes it. */
function isReplaced(field: MovedField, target: Target): boolean {
  const hasDocument = field.kinds.some((kind) => kind.startsWith('Kube') && target.present.includes(kind));
  return hasDocument && !isDocumentDeleted(field, target);
}

function isDocumentDeleted({ kinds }: MovedField, target: Target): boolean {
  const deleted = deletedKinds(target);
  return kinds.some((kind) => deleted.includes(kind));
}

/** Talos sends `extraManifestHeaders` only for the manifests of the old field. */
function needsLegacyHeaders({ path }: MovedField, target: Target): boolean {
  return matchSettings('cluster.extraManifests').is(legacyField(path)) && patchesKey(target, 'extraManifestHeaders');
}

function migratePatch(text: string, talos: string, except: readonly string[]): MigratedPatch {
  try {
    const {
      text: newer,
      changes,
      notices,
    } = migrateConfig(withAliasesWrittenOut(text), {
      from: OLDEST_CONFIG_FORMAT,
      to: talos,
      except: [...except, STABLE_HOSTNAME],
    });
    return {
      text: newer,
      fields: changes.map(({ path, documents }) => ({
        path,
        kinds: documents.map((title) => title.split(' ')[0] ?? ''),
      })),
      hasControlPlaneDocuments: divideByRole(newer).controlPlanes !== '',
      losses: notices.filter(({ isLoss }) => isLoss),
    };
  } catch (reason) {
    // An invalid patch is reported later, when it is applied.
    if (reason instanceof IchorError) return { text, fields: [], losses: [], hasControlPlaneDocuments: false };
    throw reason;
  }
}

/**
 * Fields that lose a setting if their migration gives a notice. They are then not migrated: a rejected patch
 * is better than a lost setting.
 */
const PARTLY_MIGRATED_FIELDS = ['machine.install', 'cluster.discovery'];
/** This field is never migrated, because the value `false` would delete the document that holds the node's hostname. */
const STABLE_HOSTNAME = 'machine.features.stableHostname';
const FIRST_DOCUMENT_MINOR = '1.14';
const OLDEST_CONFIG_FORMAT = 'v1.11';
