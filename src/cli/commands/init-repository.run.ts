/** `ichor init --repo` without `--discover`: a first repository for a cluster file that exists, or for a new template. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { writeRepository } from '../../app/first-repository/repository.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { readTextFile } from '../../base/text-file.ts';
import { replaceFile } from '../../base/written-file.ts';
import { renderTemplate } from '../../spec/template.ts';
import { canAsk } from '../cluster/approval.ts';
import type { IchorContext } from '../context.ts';
import {
  explainRepository,
  loadWithoutGitOps,
  prepareRepository,
  repositoryJson,
  warnOfToken,
} from '../onboarding/first-repository.ts';
import { refuseWrongValues, writeNewFile } from '../onboarding/new-file.ts';
import { terminalPrompts } from '../onboarding/prompts.ts';
import { refuseMisplacedFlags, sourceFromFlags } from '../onboarding/repository-questions.ts';
import { printJson, say } from '../output.ts';
import type { InitFlags } from './init.ts';

export async function initWithRepository(context: IchorContext, flags: InitFlags, file: string): Promise<void> {
  refuseMisplacedFlags(flags);
  const path = resolve(context.cwd, file);
  const isNew = !existsSync(path);
  if (!existsSync(dirname(path))) throw new IchorError('invalid-input', `the directory of ${file} does not exist`);

  if (!isNew) refuseClusterFlags(flags, file);
  const text = isNew ? renderTemplate(flags) : readTextFile(path, file);
  if (isNew) await refuseWrongValues(context, file, text);
  await loadWithoutGitOps(context, file, text);
  const terminal = canAsk(context) ? terminalPrompts(context.signal) : undefined;
  const prompts = flags.yes ? undefined : (context.prompts ?? terminal);
  const source = await sourceFromFlags(context, flags, prompts);
  if (source === undefined) return;

  // A template is written without a look at the network.
  const newCluster = isNew && { newCluster: { prompts, isInUse: async () => false } };
  const drafted = await prepareRepository(context, flags, { file, text, source, ...newCluster });

  await writeRepository(context, drafted);
  await (isNew ? writeNewFile(context, file, drafted.text) : replaceFile(path, drafted.text));
  warnOfToken(context, flags, file, source);
  if (flags.output === 'json') return printJson(context, { file, repository: repositoryJson(context, drafted) });

  say(context, isNew ? `Wrote ${file}. Fill in its marked values.` : `Added \`gitops\` to ${file}.`);
  explainRepository(context, drafted);
  say(context, `Next: ichor apply${file === defaultFile(context.cwd) ? '' : ` -f ${shellWord(file)}`}`);
}

function refuseClusterFlags(flags: InitFlags, file: string): void {
  const { loadBalancerRange: range, cni, subnet, gateway, vip, talos, kubernetes } = flags;
  const given = Object.entries({ 'load-balancer-range': range, cni, subnet, gateway, vip, talos, kubernetes });
  const [name] = given.find(([, value]) => value !== undefined) ?? [];
  if (name !== undefined)
    throw new IchorError('invalid-input', `--${name} is for a new cluster file, and ${file} already exists`, {
      hint: 'Nothing was written. Omit the flag. For an existing file, --repo only adds `gitops`.',
    });
}
