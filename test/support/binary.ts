/** The single executable, for its test and its benchmark. */
import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';

/** Builds it with the running Node.js, and returns its path. */
export async function buildBinary(): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, ['tools/build-binary.ts']);
  return resolve(/^Wrote (dist\S+)\.$/m.exec(stdout)?.[1] ?? '');
}
