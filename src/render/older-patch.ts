/**
 * Migrates patches written for Talos before 1.14. Since 1.14, a field such as `machine.kubelet` conflicts with the document that replaces it,
 * and every generated config has those documents. Applying such patches as documents lets users raise `talos:` without editing them. Nodes
 * installed with an older version are compared in that version's format.
 */
import { isAtLeastMinor } from '../catalog/version.ts';
import { IchorError } from '../base/errors.ts';
import type { NodeSpec } from '../spec/model.ts';
import { divideByRole } from '../talos/migrate/by-role.ts';
import { migrateConfig } from '../talos/migrate/migrate.ts';
import { excludesField } from '../talos/validate/rules/conflicts.ts';
import type { ConfigDocument } from '../talos/values/document.ts';
import type { WriteContext } from '../talos/values/write.ts';
import { deletedKinds, deletesAnything } from './deleted-documents.ts';
import { adaptLegacyFields } from './fitted-patch.ts';

/** A patch field, and the document kinds that can replace it. */
export interface MovedField {
  /** The field's dotted path, such as `machine.env`. */
  readonly path: string;
  readonly kinds: readonly string[];
}

/** Decides whether to write a field as a document, if Talos accepts both formats. Undefined treats the field like the rest of its patch. */
export type FormChoice = (field: MovedField) => boolean | undefined;

interface MigratedPatch {
  readonly text: string;
  readonly fields: readonly MovedField[];
  /** Paths of the fields that lose data when migrated to documents. */
  readonly lossy: readonly string[];
}

export class OlderPatches {
  readonly #talos: string;
  readonly #context: WriteContext;
  readonly #known = new Map<string, MigratedPatch>();

  constructor(talos: string, context: WriteContext) {
    this.#context = context;
    this.#talos = talos;
  }

  /**
   * Converts a patch to fit `baseDocuments`, the documents it is applied to. A patch without conflicts is unchanged. Returns undefined if nothing in the
   * patch applies to this node.
   */
  adaptForNode(
    written: string,
    { role, patches }: Pick<NodeSpec, 'role' | 'patches'>,
    baseDocuments: readonly ConfigDocument[],
    asDocument?: FormChoice,
  ): string | undefined {
    if (!isAtLeastMinor(this.#context.minor, FIRST_DOCUMENT_MINOR) || !/\b(?:machine|cluster)\b/.test(written))
      return written;
    const text = adaptLegacyFields(written, baseDocuments, this.#context);
    // A deletion in any patch signals that the user wants to keep the legacy fields wherever Talos accepts them.
    const hasDeletions = deletesAnything({ patches });
    const deleted = deletedKinds({ patches });
    const { text: whole, fields, lossy } = this.#read(text, []);
    const present = baseDocuments.map(({ documentKind }) => documentKind);
    const isTargetKept = ({ kinds }: MovedField): boolean => !kinds.some((kind) => deleted.includes(kind));
    const isReplaced = (field: MovedField): boolean =>
      isTargetKept(field) && field.kinds.some((kind) => kind.startsWith('Kube') && present.includes(kind));
    // Other fields are migrated one by one, and only if they conflict with a document in the config or in a later, fully migrated patch.
    const patchedKinds = (): readonly string[] =>
      patches
        .map((patch) => this.#read(patch.text, []).fields)
        .flatMap((others) => (!hasDeletions && others.some(isReplaced) ? others.flatMap(({ kinds }) => kinds) : []));
    const isRefused = (field: MovedField): boolean =>
      isTargetKept(field) &&
      !lossy.includes(field.path) &&
      [...present, ...patchedKinds()].some((kind) => excludesField(kind, field.path));
    // A worker ignores the legacy API server fields, but rejects the equivalent documents.
    const isDivided = !hasDeletions && role === 'worker' && divideByRole(whole).controlPlanes !== '';
    const isMigrated = isDivided || (!hasDeletions && fields.some(isReplaced));
    const unmigratedFields = fields.filter(
      (field) => !(asDocument?.(field) ?? (isMigrated || isReplaced(field) || isRefused(field))),
    );
    if (!isDivided && unmigratedFields.length === fields.length) return text;
    const { text: newer } = this.#read(
      text,
      unmigratedFields.map(({ path }) => path),
    );
    const all = isDivided ? divideByRole(newer).all : newer;
    return all.trim() === '' ? undefined : all;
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
      lossy: notices.map(({ path }) => path).filter((path) => PARTLY_MIGRATED_FIELDS.includes(path)),
    };
  } catch (reason) {
    // An invalid patch is reported later, when it is applied.
    if (reason instanceof IchorError) return { text, fields: [], lossy: [] };
    throw reason;
  }
}

/** Fields that lose a setting if their migration gives a notice. They are then not migrated: a rejected patch is better than a lost setting. */
const PARTLY_MIGRATED_FIELDS = ['machine.install', 'cluster.discovery'];
/** This field is never migrated, because the value `false` would delete the document that holds the node's hostname. */
const STABLE_HOSTNAME = 'machine.features.stableHostname';
const FIRST_DOCUMENT_MINOR = '1.14';
const OLDEST_CONFIG_FORMAT = 'v1.11';
