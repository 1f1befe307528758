/**
 * Migrates patches written for Talos before 1.14. Since 1.14, a field such as `machine.kubelet` conflicts with the document that replaces it,
 * and every generated config has those documents. Applying such patches as documents lets users raise `talos:` without editing them. Nodes
 * installed with an older version are compared in that version's format.
 */
import { isAtLeastMinor } from '../catalog/version.ts';
import { IchorError } from '../base/errors.ts';
import type { NodeSpec, Patch } from '../spec/model.ts';
import { divideByRole } from '../talos/migrate/by-role.ts';
import { migrateConfig, type MigrationNotice } from '../talos/migrate/migrate.ts';
import { excludesField } from '../talos/validate/rules/conflicts.ts';
import type { ConfigDocument } from '../talos/values/document.ts';
import type { WriteContext } from '../talos/values/write.ts';
import { deletedKinds, deletesAnything } from '../spec/deleted-documents.ts';
import { adaptLegacyFields } from './fitted-patch.ts';
import { isShadowed, withFieldsJoined } from './split-fields.ts';
import { patchedValues, patchesKey } from '../spec/patched.ts';
import { once } from '../base/once.ts';
import { isEmptyYaml } from '../base/yaml-text.ts';
import { matchSettings, legacyField } from '../talos/settings/setting.ts';
import { API_SERVER } from '../talos/settings/rows/control-plane.ts';

/** A patch field, and the document kinds that can replace it. */
export interface MovedField {
  /** The field's dotted path, such as `machine.env`. */
  readonly path: string;
  readonly kinds: readonly string[];
}

/** Decides whether to write a field as a document, if Talos accepts both formats. Undefined treats the field like the rest of its patch. */
export type FormChoice = (field: MovedField) => boolean | undefined;

interface Conversion {
  readonly asDocument?: FormChoice | undefined;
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

export class OlderPatches {
  readonly #talos: string;
  readonly #context: WriteContext;
  readonly #known = new Map<string, MigratedPatch>();

  constructor(talos: string, context: WriteContext) {
    this.#context = context;
    this.#talos = talos;
  }

  /** The patches as `adaptForNode` takes them, one for each of `patches`. */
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
    const text = hasFields ? this.#convert(patch, { role, patches }, baseDocuments, options) : patch.text;
    // A worker ignores the legacy API server fields, but rejects the equivalent documents.
    const isDivided = role === 'worker' && (hasFields || patch.origin.layer.kind !== 'node');
    const { all, controlPlanes } = isDivided ? divideByRole(text) : { all: text, controlPlanes: '' };
    if (isEmptyYaml(all)) return undefined;
    return controlPlanes === '' ? text : all;
  }

  #convert(
    patch: Patch,
    { role, patches }: Pick<NodeSpec, 'role' | 'patches'>,
    baseDocuments: readonly ConfigDocument[],
    { asDocument, onLoss }: Conversion,
  ): string {
    const text = adaptLegacyFields(patch.text, baseDocuments, this.#context);
    // A deletion in any patch signals that the user wants to keep the legacy fields wherever Talos accepts them.
    const hasDeletions = deletesAnything({ patches });
    const deleted = deletedKinds({ patches });
    const { fields, losses } = this.#read(text, []);
    const lossy = losses.map(({ path }) => path).filter((path) => PARTLY_MIGRATED_FIELDS.includes(path));
    const present = baseDocuments.map(({ documentKind }) => documentKind);
    const isTargetKept = ({ kinds }: MovedField): boolean => !kinds.some((kind) => deleted.includes(kind));
    const isReplaced = (field: MovedField): boolean =>
      isTargetKept(field) && field.kinds.some((kind) => kind.startsWith('Kube') && present.includes(kind));
    const isMigratedWhole = (written: string): boolean => {
      if (hasDeletions) return false;
      const whole = this.#read(written, []);
      return whole.fields.some(isReplaced) || (role === 'worker' && whole.hasControlPlaneDocuments);
    };
    // Other fields are migrated one by one, and only if a document in the config or in a fully migrated patch excludes or overrides them.
    const migratedOthers = once(() => patches.filter((other) => other !== patch && isMigratedWhole(other.text)));
    const patchedKinds = (): readonly string[] =>
      [patch, ...migratedOthers()].flatMap((other) =>
        isMigratedWhole(other.text) ? this.#read(other.text, []).fields.flatMap(({ kinds }) => kinds) : [],
      );
    const isOverridden = ({ path }: MovedField): boolean =>
      migratedOthers().some((other) => isShadowed(path, patch, other, patches.indexOf(other) > patches.indexOf(patch)));
    const isRefused = (field: MovedField): boolean =>
      isTargetKept(field) &&
      !lossy.includes(field.path) &&
      [...present, ...patchedKinds()].some((kind) => excludesField(kind, field.path));
    const isWhole = isMigratedWhole(text);
    // Talos sends `extraManifestHeaders` only for the manifests of the old field.
    const isMigrated = ({ path }: MovedField): boolean =>
      isWhole &&
      !(
        matchSettings('cluster.extraManifests').is(legacyField(path)) && patchesKey({ patches }, 'extraManifestHeaders')
      );
    const unmigrated = fields
      .filter((one) => !(asDocument?.(one) ?? [isMigrated, isReplaced, isRefused, isOverridden].some((is) => is(one))))
      .map(({ path }) => path);
    if (unmigrated.length === fields.length) return text;
    const migrated = this.#read(text, unmigrated);
    // A worker ignores the fields of the control plane.
    for (const loss of migrated.losses)
      if (role === 'controlplane' || !API_SERVER.has(legacyField(loss.path))) onLoss?.(loss);
    return migrated.text;
  }

  #read(text: string, except: readonly string[]): MigratedPatch {
    const key = `${except.join(' ')}\n${text}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const migration = migratePatch(text, this.#talos, except);
    this.#known.set(key, migration);
    return migration;
  }
}

function migratePatch(text: string, talos: string, except: readonly string[]): MigratedPatch {
  try {
    const {
      text: newer,
      changes,
      notices,
    } = migrateConfig(text, { from: OLDEST_CONFIG_FORMAT, to: talos, except: [...except, STABLE_HOSTNAME] });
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

/** Fields that lose a setting if their migration gives a notice. They are then not migrated: a rejected patch is better than a lost setting. */
const PARTLY_MIGRATED_FIELDS = ['machine.install', 'cluster.discovery'];
/** This field is never migrated, because the value `false` would delete the document that holds the node's hostname. */
const STABLE_HOSTNAME = 'machine.features.stableHostname';
const FIRST_DOCUMENT_MINOR = '1.14';
const OLDEST_CONFIG_FORMAT = 'v1.11';
