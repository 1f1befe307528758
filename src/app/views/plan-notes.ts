/**
 * Chooses the findings that a plan's screen shows: its errors, and its notes. A finding is left out if the plan or its question says the same.
 * JSON has them all.
 */
import { writeNode } from '../../lifecycle/config/index.ts';
import {
  claimsErasedBy,
  consentToken,
  emptyEtcdToken,
  ERASED_VOLUMES,
  traitsOf,
  type Plan,
} from '../../lifecycle/core/index.ts';
import type { Finding } from '../../spec/finding.ts';
import { isOnlyNode } from './plan-outages.ts';
import { isRisk } from './plan-risks.ts';
import { beginsPath } from './plan-stages.ts';
import type { PlanViewInput } from './plan-view-input.ts';
import { registeredNode } from '../../observe/facts/kubernetes-nodes.ts';

const RANKS = { error: 0, warning: 1, notice: 2 } as const;

export function notesOf(input: PlanViewInput): readonly Finding[] {
  return input.plan.findings.filter((one) => one.stops !== undefined || !isStated(input, one));
}

/** The findings that refuse the run, or keep a part of the file from being applied. A person reads each of them as an error. */
export function errorsOf(plan: Plan): readonly Finding[] {
  return plan.findings
    .filter((finding) => isError(plan, finding))
    .map((finding) => {
      const { rule, subject, message } = finding;

      return { ...finding, severity: 'error', message: rule === 'would-be-refused' ? (subject ?? message) : message };
    });
}

export function isError(plan: Plan, finding: Finding): boolean {
  return finding.severity === 'error' || finding.stops !== undefined || refusesDespiteConsents(plan, finding);
}

/** True if the note only gives the reason for which the error stops the run. A note about another node or add-on says something new. */
export function repeatsStop(note: Finding, error: Finding): boolean {
  const isAbout = (key: 'node' | 'addon'): boolean =>
    note[key] === undefined || error[key] === undefined || note[key] === error[key];

  return error.stops !== undefined && note.rule === error.rule && isAbout('node') && isAbout('addon');
}

/** True if a step would be refused, whatever the user consents to. */
export function isRefusedAnyway(plan: Plan): boolean {
  return plan.findings.some((finding) => refusesDespiteConsents(plan, finding));
}

function refusesDespiteConsents({ consents = [] }: Plan, { rule, subject, stops }: Finding): boolean {
  return rule === 'would-be-refused' && stops === undefined && !consents.some(({ loss }) => loss === subject);
}

export function worstFirst(findings: readonly Finding[]): readonly Finding[] {
  const rankOf = ({ severity, stops }: Finding): number => RANKS[stops === undefined ? severity : 'error'];

  return findings.toSorted((left, right) => rankOf(left) - rankOf(right));
}

function isStated(input: PlanViewInput, finding: Finding): boolean {
  const { plan } = input;
  const { rule, severity, message, subject, node } = finding;
  const losses = (plan.consents ?? []).map(({ loss }) => loss);
  if (plan.steps.length === 0) return rule === 'only-voter' && plan.held === undefined && losses.includes(message);
  if (isRisk(finding)) return true;

  switch (rule) {
    case 'only-voter':
      return losses.includes(message);
    case 'backup-exists':
    case 'backups-unread':
    case 'restore-unfinished':
      // Only the question names the command that restores the backup.
      return (
        input.willAsk === true &&
        (plan.consents ?? []).some((one) => consentToken(one) === emptyEtcdToken(input.cluster.name))
      );
    case 'would-be-refused':
      return losses.includes(subject ?? '');
    case 'version-path':
      return severity === 'notice' && beginsPath(plan);
    case 'drain-outage':
      return isOnlyNode(input);
    case 'drain-override':
      // The note on the outage names the budgets too.
      return true;
    case 'extensions-removed':
      return subject === undefined && plan.steps.some((step) => step.node === node && traitsOf(step).setsVersion);
    case 'volumes-backed-up':
      return plan.steps.some((step) => step.node === node && claimsErasedBy(step).length > 0);
    case 'way-back':
      return subject === ERASED_VOLUMES;
    case 'node-unreachable':
      return isYetToNetboot(input, node);
    case 'node-edited':
      return isCorrected(input, finding);
    default:
      return false;
  }
}

/** True if the plan writes this label, annotation or taint to the Node, or takes it off. */
function isCorrected({ plan }: PlanViewInput, { node = '', subject = '' }: Finding): boolean {
  const steps = plan.steps.filter((step) => step.node === node);

  return writeNode.among(steps).some(({ args }) => args.keys.includes(subject));
}

/** A new machine is silent until it has booted from the network, and the plan's row says that the run waits for it. */
function isYetToNetboot({ cluster, observation }: PlanViewInput, name: string | undefined): boolean {
  const node = cluster.nodes.find((one) => one.name === name);
  const isNew = observation.kubernetes.kind === 'read' && registeredNode(name ?? '', observation) === undefined;

  return isNew && node?.boot.primary === 'pxe';
}
