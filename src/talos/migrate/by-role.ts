/**
 * Splits the control-plane-only documents out of a patch for all nodes. Up to 1.13 workers ignored API server settings. Since 1.14 these are
 * separate documents, and a worker rejects a config that has them.
 */
import { parseAllDocuments } from 'yaml';
import { CONTROL_PLANE_KINDS } from '../validate/whole-config.ts';

export interface DividedPatch {
  /** The part of the patch for all nodes. May be empty. */
  readonly all: string;
  /** The part for control planes only. May be empty. */
  readonly controlPlanes: string;
  /** The distinct document kinds in `controlPlanes`. */
  readonly kinds: readonly string[];
}

export function divideByRole(text: string): DividedPatch {
  const pieces = text.split(/^---(?:[ \t]*\r?\n|[ \t]+)/m);
  const own = pieces.map((piece) => controlPlaneKind(piece));
  const joined = (isOwn: boolean): string =>
    pieces.filter((piece, index) => (own[index] !== undefined) === isOwn && piece.trim() !== '').join('---\n');

  return {
    all: joined(false),
    controlPlanes: joined(true),
    kinds: [...new Set(own.filter((kind) => kind !== undefined))],
  };
}

/** The document's kind, if only control planes accept it. Undefined for a deletion, because deleting a missing document is harmless. */
function controlPlaneKind(piece: string): string | undefined {
  // Saves parsing most documents. Only an escape could spell a kind in another way.
  if (!piece.includes('\\') && !CONTROL_PLANE_KINDS.some((kind) => piece.includes(kind))) return undefined;

  const documents = parseAllDocuments(piece, { uniqueKeys: false });
  const [document] = 'empty' in documents ? [] : documents;
  const kind = document?.get('kind');
  if (typeof kind !== 'string' || !CONTROL_PLANE_KINDS.includes(kind)) return undefined;

  return document?.get('$patch') === 'delete' ? undefined : kind;
}
