import { findNetbootSymptoms, NETBOOT_SYMPTOMS } from '../../catalog/netboot-symptoms.ts';
import { IchorError } from '../../base/errors.ts';
import { explain as matchingRules } from '../../health/diagnose.ts';
import { judgeNetboot, type NetbootCheck } from '../../netboot/doctor/judge.ts';
import { requireCluster } from '../cluster-file.ts';
import { gatherNetbootEvidence } from '../../app/netboot/netboot-evidence.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { chooseInterface } from '../../app/netboot/interface.ts';
import { listenAddress } from '../listen.ts';
import { stdoutColours, print, printJson, say } from '../output.ts';
import type { Colours } from '../terminal/colours.ts';
import { symptomHint } from '../terminal/boots.ts';
import { renderRule, renderSymptom } from '../terminal/diagnosis.ts';
import { openEnvironment } from '../world.ts';
import type { DoctorNetbootFlags } from './doctor.ts';

const HTTP_PORT = 8_080;

export async function runDoctorNetboot(
  this: IchorContext,
  flags: DoctorNetbootFlags,
  ...words: string[]
): Promise<void> {
  if (words.length > 0) return explain(this, flags, words.join(' '));

  const cluster = await requireCluster(this, flags.file);
  const listen = flags.listen === undefined ? undefined : listenAddress(flags.listen);
  const own = chooseInterface(cluster, listen?.host);
  say(this, `Checking ${own.name}, ${own.address}, for up to 15 seconds …`);
  const { store } = openEnvironment(this, {});
  const evidence = await gatherNetbootEvidence(this, { cluster, own, port: listen?.port ?? HTTP_PORT, store });
  const checks = judgeNetboot(evidence);
  if (flags.output === 'json') printJson(this, { address: own.address, checks });
  else for (const check of checks) print(this, renderCheck(check, stdoutColours(this)));
  if (checks.some(({ state }) => state === 'wrong')) throw new Exit(3);
}

function renderCheck({ state, message, hint, symptom }: NetbootCheck, colours: Colours): string {
  const mark = { right: colours.green('✓'), wrong: colours.red('✗'), unknown: colours.cyan('●') }[state];
  return `${mark} ${message}${symptomHint(symptom)}${hint === undefined ? '' : `\n  hint: ${hint}`}`;
}

function explain(context: IchorContext, { output }: DoctorNetbootFlags, words: string): void {
  const found = findNetbootSymptoms(words);
  if (output === 'json') return printJson(context, { symptoms: found });
  if (found.length > 0) return print(context, found.map(renderSymptom).join('\n\n'));

  // The message may be one of Talos, after a boot that has worked.
  const rules = matchingRules(words);
  if (rules.length > 0)
    return print(context, rules.map((rule) => renderRule(rule, stdoutColours(context))).join('\n\n'));

  throw new IchorError('not-found', `no known symptom matches "${words}"`, {
    hint: `Pass a few words exactly as the machine shows them, or one of ${NETBOOT_SYMPTOMS[0]?.id} to ${NETBOOT_SYMPTOMS.at(-1)?.id}.`,
  });
}
