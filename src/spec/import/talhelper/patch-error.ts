/** Points at the line of talconfig.yaml, or of a patch file, that makes a patch unusable. */
import { isScalar, LineCounter, parseDocument } from 'yaml';
import { IchorError } from '../../../base/errors.ts';
import { decodeDocuments } from '../../../talos/documents/decode.ts';
import { pathText, type ConfigFinding } from '../../../talos/documents/finding.ts';
import { maskedPatch } from '../../excerpt.ts';
import { codeFrame } from '../../frame.ts';

/** A patch as its file has it: before its variables are filled, and at its lines and columns. */
export interface WrittenPatch {
  readonly file: string;
  readonly read: () => string;
}

/** The block scalar at `place` in talconfig.yaml, with everything around it left blank. Empty for a patch in quotes. */
export function inlinePatchText(talconfig: string, place: string): string {
  const lineCounter = new LineCounter();
  const document = parseDocument(talconfig, { schema: 'failsafe', uniqueKeys: false, lineCounter });
  const node = document.getIn(place.split(/[.[\]]+/).filter(Boolean), true);
  if (!isScalar(node) || node.type !== 'BLOCK_LITERAL' || !node.range) return '';

  const [start, end] = node.range;
  const body = talconfig.slice(talconfig.indexOf('\n', start) + 1, end);

  return '\n'.repeat(lineCounter.linePos(start).line) + body;
}

/** The first of these patches that does not load. Undefined if it loads as it is written, and a variable has brought the fault. */
export function firstPatchError(
  patches: readonly { readonly text: string; readonly origin?: WrittenPatch }[],
  talos: string,
): IchorError | undefined {
  for (const { text, origin } of patches) {
    const [problem] = text.includes('{{') ? [] : problemsOf(text, talos);
    if (problem !== undefined) return origin && writtenPatchError(origin, talos, problem.message);
  }

  return undefined;
}

function problemsOf(text: string, talos: string): readonly ConfigFinding[] {
  return decodeDocuments(text, talos).problems.filter(({ path }) => path.at(-1) !== '$patch');
}

/** The patch's first fault, or the first with this message. The frame shows no value. */
export function writtenPatchError(
  { file, read }: WrittenPatch,
  talos: string,
  wanted?: string,
): IchorError | undefined {
  const text = read();
  const problem = problemsOf(text, talos).find(({ message }) => wanted === undefined || message === wanted);
  if (problem?.position === undefined) return undefined;

  const { path, message, hint, position } = problem;
  const where = { file, ...position };
  const field = pathText(path);

  return new IchorError('invalid-input', field === '' ? message : `${field}: ${message}`, {
    where,
    frame: codeFrame(maskedPatch(text, false), where),
    hint,
  });
}
