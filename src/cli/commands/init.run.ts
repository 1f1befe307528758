import { IchorError } from '../../base/errors.ts';
import { renderTemplate } from '../../spec/template.ts';
import type { IchorContext } from '../context.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { refuseWrongValues, replaceSchema, writeNewFile } from '../onboarding/new-file.ts';
import { print, printJson, say } from '../output.ts';
import type { InitFlags } from './init.ts';
import { shellWord } from '../../base/shell-word.ts';
import { wayInFrom } from '../../app/project/other-files.ts';
import { dirname } from 'node:path';

export async function runInit(
  this: IchorContext,
  flags: InitFlags,
  file: string = defaultFile(this.cwd),
): Promise<void> {
  const { print: isPrinted, output } = flags;
  if (flags.schema) {
    const path = await replaceSchema(this, file);
    return output === 'json' ? printJson(this, { file: path }) : say(this, `Wrote ${path}.`);
  }

  if (flags.discover) return (await import('./init-discover.run.ts')).initFromMachines(this, flags, file);
  if (flags.machines !== undefined || (flags.age !== undefined && flags.repo === undefined))
    throw new IchorError('invalid-input', '--machines and --age need --discover');
  if (flags.usedDisks || flags.firstAddress !== undefined)
    throw new IchorError('invalid-input', '--used-disks and --first-address need --discover');
  if (flags.public || (flags.repo ?? flags.tokenFile ?? flags.knownHosts ?? flags.loadBalancerRange) !== undefined)
    return (await import('./init-repository.run.ts')).initWithRepository(this, flags, file);

  const text = renderTemplate(flags);
  await refuseWrongValues(this, file, text);
  if (isPrinted) return output === 'json' ? printJson(this, { content: text }) : print(this, text);

  await writeNewFile(this, file, text);
  if (output === 'json') return printJson(this, { file });

  say(
    this,
    `Wrote ${file}. Fill in the marked values, then: ichor check, ichor rehearse ${shellWord(file)}, ichor secrets generate --own-key, ichor plan, ichor apply`,
  );
  const wayIn = wayInFrom(this.cwd, dirname(file));

  if (wayIn !== undefined)
    say(
      this,
      `That is a template for a new cluster. To take over an existing one, delete ${file} and import it: ${wayIn}`,
    );
}
