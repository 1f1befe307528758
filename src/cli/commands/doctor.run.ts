import { resolve } from 'node:path';
import { examine } from '../../app/diagnosis/doctor.ts';
import { IchorError } from '../../base/errors.ts';
import { refuseNewerFormat } from '../../base/format-version.ts';
import { parseJsonFile } from '../../base/json-file.ts';
import { fieldsOf } from '../../base/record.ts';
import { readTextFile } from '../../base/text-file.ts';
import { findNetbootSymptomsInMessage } from '../../catalog/netboot-symptoms.ts';
import { diagnose, explain } from '../../health/diagnose.ts';
import type { Evidence } from '../../health/evidence.ts';
import { COMPUTER } from '../../health/messages/signs.ts';
import { upgradeEvidence, type StoredEvidence } from '../../health/older-reports.ts';
import { openExaminedCluster } from '../cluster/examined-cluster.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { stdoutColours, printJson, printProse, say, writeJsonFile } from '../output.ts';
import { renderDiagnosis, renderRule, renderSymptom } from '../terminal/diagnosis.ts';
import type { DoctorFlags } from './doctor.ts';
import { notExamined } from '../../health/not-examined.ts';
import { remedyText } from '../../health/remedy.ts';
import { EarlyNodes } from '../terminal/early-nodes.ts';
import { notPermittedIn, overallState } from '../../health/overall.ts';
import { resultsOf } from '../../health/judge.ts';

export async function runDoctor(this: IchorContext, flags: DoctorFlags, ...words: string[]): Promise<void> {
  if (flags.probe === true && (words.length > 0 || flags.from !== undefined))
    throw new IchorError(
      'invalid-input',
      '--probe tests a running cluster, so it cannot be combined with a message or --from',
      { hint: 'Run `ichor doctor --probe`.' },
    );

  if (flags.talosconfig !== undefined && flags.from !== undefined)
    throw new IchorError('invalid-input', '--from reads a report, so it cannot be combined with --talosconfig', {
      hint: 'Specify only one of them.',
    });

  if (flags.probe === true && flags.kubeconfig !== undefined)
    throw new IchorError(
      'invalid-input',
      '--probe creates pods, so it cannot be combined with a read-only --kubeconfig',
      {
        hint: 'Use a talosconfig with the role os:admin, and leave --kubeconfig out.',
      },
    );

  if (words.length > 0) return explainText(this, flags, words.join(' '));

  const examined =
    flags.from === undefined
      ? diagnoseAndRender(this, await gatherEvidence(this, flags), flags)
      : diagnoseReportFile(this, flags.from, flags);
  const { evidence, causes, text, skipped } = examined;

  if (flags.output === 'json')
    printJson(this, {
      cluster: evidence.cluster,
      causes,
      unread: [...evidence.unread, ...notPermittedIn(resultsOf({ evidence, causes }))],
      notExamined: skipped,
    });
  else printProse(this, text);

  if (flags.report !== undefined) {
    await writeJsonFile(this, flags.report, { causes, ...evidence });
    const secrets =
      evidence.isTalosReader === true
        ? ". Without the role os:admin, Ichor cannot redact the cluster's secrets, so review the report before you share it"
        : ", but none of the cluster's secrets";
    say(this, `Wrote ${flags.report}. It contains addresses, names and log lines${secrets}.`);
  }

  if (causes.some(({ severity }) => severity === 'error')) throw new Exit(3);
  if (overallState(resultsOf({ evidence, causes })) === 'unknown') throw new Exit(5);
}

async function gatherEvidence(given: IchorContext, flags: DoctorFlags): Promise<Evidence> {
  const { context, bundle, ...opened } = await openExaminedCluster(given, flags);
  const early = new EarlyNodes(context, opened.cluster, opened.environment.clock);

  return examine(
    early.context,
    { ...opened, at: flags.at, isProbing: flags.probe, onNode: (seen) => early.add(seen) },
    bundle,
  ).finally(() => early.end());
}

const MAX_BYTES = 256 * 2 ** 20;

function diagnoseAndRender(context: IchorContext, evidence: Evidence, { verbose }: DoctorFlags) {
  const causes = diagnose(evidence);
  const shown = verbose === true ? causes : diagnose(evidence, undefined, { isBrief: true });
  const text = renderDiagnosis(evidence, shown, stdoutColours(context));
  return { evidence, causes, text, skipped: notExamined(evidence) };
}

/** Diagnoses an untrusted report. It needs no deep validation: the rules are pure, so a wrong type can only make them throw. */
function diagnoseReportFile(
  context: IchorContext,
  file: string,
  flags: DoctorFlags,
): ReturnType<typeof diagnoseAndRender> {
  const hint = 'Write a report with `ichor doctor --report FILE`.';
  const report = parseJsonFile(readTextFile(resolve(context.cwd, file), file, MAX_BYTES), file, hint);
  refuseNewerFormat(report, file, 1);
  if (!isEvidence(report)) throw new IchorError('invalid-input', `${file} is not a doctor report`, { hint });

  try {
    // The report's plans are those of an earlier file and cluster.
    return diagnoseAndRender(context, { ...upgradeEvidence(report), plannedCures: undefined }, flags);
  } catch (cause) {
    if (!(cause instanceof TypeError || cause instanceof RangeError)) throw cause;
    throw new IchorError('invalid-input', `${file} is a damaged report: a value is missing or has the wrong type`, {
      hint,
      cause,
    });
  }
}

function isEvidence(value: unknown): value is StoredEvidence {
  const { v, nodes, findings, conditions, unread } = fieldsOf(value);
  return v === 1 && [nodes, findings, conditions, unread].every(Array.isArray);
}

function explainText(context: IchorContext, { output }: DoctorFlags, text: string): void {
  const rules = explain(text);
  const symptoms = findNetbootSymptomsInMessage(text);
  if (output === 'json') {
    const known = rules.map(({ id, title, why, remedy }) => ({ rule: id, title, why, remedy: remedyText(remedy) }));
    return printJson(context, { rules: known, symptoms });
  }

  const parts = [...rules.map((rule) => renderRule(rule, stdoutColours(context))), ...symptoms.map(renderSymptom)];
  if (parts.length > 1)
    parts.unshift('This message has several possible causes. Check which one applies before you fix it.');
  if (parts.length > 0) return printProse(context, parts.join('\n\n'));

  throw new IchorError('not-found', 'the doctor does not know this message', {
    hint: COMPUTER.test(text)
      ? 'It mentions a path or program that Talos does not have. Look for the cause on the computer, or in the container, that printed it.'
      : 'Pass the whole line, with the name of the program that printed it. For a boot screen, use `ichor doctor netboot WORDS`. Without a message, `ichor doctor` examines the cluster.',
  });
}
