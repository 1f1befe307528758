/**
 * Patches in the words of Talos before 1.14. From then on a field such as `machine.kubelet` is refused beside the document that has taken its place,
 * and every generated config has these documents. So the patch is applied as documents: `talos:` can be raised and the patches stay, and nodes that
 * came up with an older version are compared in its words.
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
import { fittedPatch } from './fitted-patch.ts';

/** A field of a patch, and the kinds of the documents that can take it over. */
export interface MovedField {
  /** `machine.env` */
  readonly path: string;
  readonly kinds: readonly string[];
}

/** For fields that Talos takes in both forms: whether to write it as a document. Undefined: as the rest of its patch. */
export type FormChoice = (field: MovedField) => boolean | undefined;

interface NewWords {
  readonly text: string;
  readonly fields: readonly MovedField[];
  /** Paths of the fields of which a part is lost in their documents. */
  readonly lossy: readonly string[];
}

export class OlderPatches {
  readonly #talos: string;
  readonly #context: WriteContext;
  readonly #known = new Map<string, NewWords>();

  constructor(talos: string, context: WriteContext) {
    this.#context = context;
    this.#talos = talos;
  }

  /** `met`: the documents that the patch meets. Without one in its way it stays as it is written. Undefined: nothing in it is for this node. */
  inWordsOf(
    written: string,
    { role, patches }: Pick<NodeSpec, 'role' | 'patches'>,
    met: readonly ConfigDocument[],
    asDocument?: FormChoice,
  ): string | undefined {
    if (!isAtLeastMinor(this.#context.minor, SINCE) || !/\b(?:machine|cluster)\b/.test(written)) return written;
    const text = fittedPatch(written, met, this.#context);
    // Who deletes something means to keep the older words, wherever Talos takes them.
    const keepsWords = deletesAnything({ patches });
    const deleted = deletedKinds({ patches });
    const { text: whole, fields, lossy } = this.#read(text, []);
    const present = met.map(({ documentKind }) => documentKind);
    const isOpen = ({ kinds }: MovedField): boolean => !kinds.some((kind) => deleted.includes(kind));
    const isReplaced = (field: MovedField): boolean =>
      isOpen(field) && field.kinds.some((kind) => kind.startsWith('Kube') && present.includes(kind));
    // Any other field moves alone, and only where Talos would refuse it: beside a document of the config, or of a later patch that moves as a whole.
    const coming = (): readonly string[] =>
      patches
        .map((patch) => this.#read(patch.text, []).fields)
        .flatMap((others) => (!keepsWords && others.some(isReplaced) ? others.flatMap(({ kinds }) => kinds) : []));
    const isRefused = (field: MovedField): boolean =>
      isOpen(field) &&
      !lossy.includes(field.path) &&
      [...present, ...coming()].some((kind) => excludesField(kind, field.path));
    // A worker ignored what it found there of the API server, and refuses the documents of it.
    const isDivided = !keepsWords && role === 'worker' && divideByRole(whole).controlPlanes !== '';
    const isMigrated = isDivided || (!keepsWords && fields.some(isReplaced));
    const staying = fields.filter(
      (field) => !(asDocument?.(field) ?? (isMigrated || isReplaced(field) || isRefused(field))),
    );
    if (!isDivided && staying.length === fields.length) return text;
    const { text: newer } = this.#read(
      text,
      staying.map(({ path }) => path),
    );
    const all = isDivided ? divideByRole(newer).all : newer;
    return all.trim() === '' ? undefined : all;
  }

  #read(text: string, except: readonly string[]): NewWords {
    const key = `${except.join(' ')}\n${text}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const words = newWords(text, this.#talos, except);
    this.#known.set(key, words);
    return words;
  }
}

function newWords(text: string, talos: string, except: readonly string[]): NewWords {
  try {
    const {
      text: newer,
      changes,
      notices,
    } = migrateConfig(text, { from: OLDEST, to: talos, except: [...except, STABLE_HOSTNAME] });
    return {
      text: newer,
      fields: changes.map(({ path, documents }) => ({
        path,
        kinds: documents.map((title) => title.split(' ')[0] ?? ''),
      })),
      lossy: notices.map(({ path }) => path).filter((path) => PARTLY_MOVED.includes(path)),
    };
  } catch (reason) {
    // What is wrong with it is said when it is applied.
    if (reason instanceof IchorError) return { text, fields: [], lossy: [] };
    throw reason;
  }
}

/** A notice about one of these says that a setting in it is dropped. It is better refused than lost. */
const PARTLY_MOVED = ['machine.install', 'cluster.discovery'];
/** Switched off, it would become the deletion of the document that has the name of the node. */
const STABLE_HOSTNAME = 'machine.features.stableHostname';
const SINCE = '1.14';
const OLDEST = 'v1.11';
