import { validateConfig } from '../../../talos/validate/validate.ts';
import type { IchorContext } from '../../context.ts';
import { Exit } from '../../failure.ts';
import { readInput } from '../../input.ts';
import { stdoutColours, print, printJson } from '../../output.ts';
import { renderConfigFinding } from './finding-line.ts';
import type { ValidateFlags } from './route.ts';

export async function runValidate(this: IchorContext, flags: ValidateFlags, file: string): Promise<void> {
  const { load, errors, warnings, notices } = validateConfig(await readInput(this, file), {
    talos: flags.talos,
    mode: flags.mode,
    strict: flags.strict,
  });
  const findings = [...load, ...errors, ...warnings, ...notices];
  const ok = load.length === 0 && errors.length === 0;

  if (flags.output === 'json') {
    printJson(this, { file, ok, findings });
  } else {
    const colours = stdoutColours(this);
    for (const finding of findings) print(this, renderConfigFinding(finding, file, colours));
    print(this, `${file} is ${ok ? '' : 'not '}valid for ${flags.mode} mode on Talos ${flags.talos}`);
  }

  if (!ok) throw new Exit(1);
}
