/**
 * Standard output and error without Node.js' streams, for pipes and files: setting those up takes a twentieth of `ichor check` in an editor or a commit
 * hook. Node.js writes to both synchronously too.
 */
import { fstatSync, writeSync } from 'node:fs';
import type { OutputStream } from './context.ts';

export type ProcessOutput = OutputStream & Partial<Pick<NodeJS.WriteStream, 'getColorDepth'>>;

export function openOutput(
  descriptor: 1 | 2,
  isDirect: boolean,
  onError: (reason: NodeJS.ErrnoException) => void,
): ProcessOutput {
  const openStream = (): NodeJS.WriteStream =>
    (descriptor === 1 ? process.stdout : process.stderr).on('error', onError);
  if (!isDirect || process.platform === 'win32' || fstatSync(descriptor).isCharacterDevice()) return openStream();
  let stream: NodeJS.WriteStream | undefined;
  return {
    write(text) {
      let rest = Buffer.from(text);
      try {
        while (stream === undefined && rest.length > 0) rest = rest.subarray(writeSync(descriptor, rest));
      } catch {
        // The stream waits for a pipe that is full, and reports any other error.
        stream = openStream();
      }
      stream?.write(rest);
    },
  };
}
