/** Chooses the output paths of `ichor config generate`, following `talosctl gen config`. */
import { join } from 'node:path';
import { IchorError } from '../../../base/errors.ts';
import type { GenerateFlags } from './route.ts';

const OUTPUT_FILES = {
  controlplane: 'controlplane.yaml',
  worker: 'worker.yaml',
  talosconfig: 'talosconfig',
} as const;
export type OutputType = keyof typeof OUTPUT_FILES;

interface Destination {
  readonly type: OutputType;
  /** The path as the user typed it. Absent for standard output. */
  readonly path?: string;
}

/** With one output type, `--output` is a file. With several, it is a folder, and the files get their default names. */
export function destinationsOf(flags: Pick<GenerateFlags, 'output' | 'outputDir' | 'outputTypes'>): Destination[] {
  const types = [...new Set(flags.outputTypes ?? Object.keys(OUTPUT_FILES))].map(outputType);
  if (flags.output !== undefined && flags.outputDir !== undefined)
    throw new IchorError('invalid-input', '--output and --output-dir cannot be used together', {
      hint: 'Omit one of them.',
    });

  const [only, ...others] = types;
  if (flags.output === '-' && others.length > 0)
    throw new IchorError('invalid-input', 'only one file at a time can be printed', {
      hint: 'Choose one: --output-types controlplane, worker or talosconfig.',
    });

  if (flags.output === '-' && only !== undefined) return [{ type: only }];
  if (flags.output !== undefined && only !== undefined && others.length === 0)
    return [{ type: only, path: flags.output }];

  const folder = flags.output ?? flags.outputDir ?? '.';
  return types.map((type) => ({ type, path: join(folder, OUTPUT_FILES[type]) }));
}

function outputType(word: string): OutputType {
  if (word === 'controlplane' || word === 'worker' || word === 'talosconfig') return word;
  throw new IchorError('invalid-input', `unknown output type ${word}`, {
    hint: 'The types are controlplane, worker and talosconfig.',
  });
}
