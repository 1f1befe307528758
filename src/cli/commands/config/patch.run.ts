import { resolve } from 'node:path';
import { replacePrivateFile } from '../../../secrets/private-file.ts';
import { patchConfig } from '../../../talos/patch/patch.ts';
import type { IchorContext } from '../../context.ts';
import { readInput, readPatches } from '../../input.ts';
import { reportingInvisibleCharacters } from '../../invisible.ts';
import { namedFileOf, print, say, stderrColours } from '../../output.ts';
import { renderConfigFinding } from './finding-line.ts';
import type { PatchFlags } from './route.ts';
import { unredacted } from '../../unredacted-output.ts';

export async function runPatch(this: IchorContext, flags: PatchFlags, file: string): Promise<void> {
  const config = await readInput(this, file);
  const patches = await readPatches(this, flags.patch);
  const { text, warnings, notices } = reportingInvisibleCharacters(this, patches, () =>
    patchConfig(config, patches, flags.talos),
  );
  for (const warning of warnings) say(this, `warning: ${warning.message}`);

  // Omit line numbers: they refer to the patched config, which the user has not seen yet.
  for (const notice of notices)
    say(this, renderConfigFinding({ ...notice, position: undefined }, file, stderrColours(this)));
  const output = namedFileOf(flags.output);
  if (output === undefined) print(unredacted(this), text);
  else await replacePrivateFile(resolve(this.cwd, output), text);
}
