/** Streams the contents of many files from Git through one process, in bounded memory. */
import { PassThrough } from 'node:stream';
import { tryGit } from '../../base/git.ts';
import { endingText, exitCodeOf, type ProgramOptions, type ProgramResult } from '../../base/program.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { Host } from '../environment/host.ts';

export type GitPlace = Pick<Host, 'cwd' | 'env' | 'signal'>;

/** A file's content, or a part of a large one. */
export interface BlobPart {
  /** The text that follows its id in the list. */
  readonly name: string;
  readonly bytes: Buffer;
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

export interface BlobRequest {
  /** Lines of `ID NAME`, or the arguments of a Git command that prints them. Objects other than files are skipped. */
  readonly list: string | readonly string[];
  /** A file of up to this size comes as one part. */
  readonly partBytes: number;
  readonly onPart: (part: BlobPart) => void;
}

const BATCH = ['cat-file', '--buffer', '--batch=%(objecttype) %(objectsize) %(rest)'];
const MAX_ERROR_LENGTH = 2000;

/** Returns the number of listed objects that the clone lacks. Throws if Git fails. */
export async function readBlobs({ cwd, env, signal }: GitPlace, request: BlobRequest): Promise<number> {
  const { list } = request;
  const done = new AbortController();
  const options = { env, signal: AbortSignal.any([signal, done.signal]), tailLength: MAX_ERROR_LENGTH };
  const git = (args: readonly string[], streams: Pick<ProgramOptions, 'input' | 'output'>) =>
    tryGit(['-C', cwd, '--no-replace-objects', ...args], { ...options, ...streams }).then(failureOf, () => undefined);

  const listed = new PassThrough();
  const blobs = new PassThrough();
  const failures =
    typeof list === 'string'
      ? [git(BATCH, { input: list, output: blobs })]
      : [git(BATCH, { input: listed, output: blobs }), git(list, { output: listed })];

  try {
    const missing = await parseBatch(blobs, request);
    for (const failure of failures) {
      const why = await failure;
      signal.throwIfAborted();
      if (why !== undefined) throw new Error(why);
    }

    return missing;
  } finally {
    done.abort();
  }
}

function failureOf(result: ProgramResult): string | undefined {
  const { ending, stderr } = result;
  if (exitCodeOf(result) === 0) return undefined;
  if (ending.kind === 'not-started') return `\`git\` cannot be run: ${endingText(ending)}`;

  return `\`git\` failed: ${visibleText(/^fatal: (.*)/m.exec(stderr)?.[1] ?? endingText(ending))}`;
}

/** Git prints a header line, the content and a line break for each object, and `ID missing` for one that it lacks. */
async function parseBatch(chunks: AsyncIterable<Buffer>, { partBytes, onPart }: BlobRequest): Promise<number> {
  let missing = 0;
  let object = { name: '', isBlob: false, isFirst: true, left: 0 };
  let held: Buffer[] = [];
  let heldBytes: number = 0;
  const take = (): Buffer => {
    const bytes = held.length === 1 && held[0] ? held[0] : Buffer.concat(held);
    [held, heldBytes] = [[], 0];
    return bytes;
  };

  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const isHeader = object.left === 0;
      const piece = chunk.subarray(at, isHeader ? chunk.indexOf(10, at) + 1 || undefined : at + object.left);
      held.push(piece);
      heldBytes += piece.length;
      at += piece.length;
      if (!isHeader) object.left -= piece.length;

      if (isHeader && piece.at(-1) === 10) {
        const [, type, size = -1, name = ''] = /^(\w+) (\d+) ([^\n]*)/.exec(take().toString()) ?? [];
        missing += type === undefined ? 1 : 0;
        object = { name, isBlob: type === 'blob', isFirst: true, left: Number(size) + 1 };
      } else if (!isHeader && !object.isBlob) {
        [held, heldBytes] = [[], 0];
      } else if (!isHeader && (object.left === 0 || heldBytes > partBytes)) {
        const isLast = object.left === 0;
        onPart({
          name: object.name,
          bytes: take().subarray(0, isLast ? -1 : undefined),
          isFirst: object.isFirst,
          isLast,
        });
        object.isFirst = false;
      }
    }
  }

  return missing;
}
