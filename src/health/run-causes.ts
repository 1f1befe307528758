/** The doctor's causes as a plan or a waiting run needs them: which are obstacles, and which of those no wait ends. Pure. */
import { diagnose, findProblems, type Cause, type Fault } from './diagnose.ts';
import type { Evidence } from './evidence.ts';
import { RULES } from './rules/all.ts';
import { pathOf } from './origin/trace.ts';
import type { SettingName } from '../talos/settings/setting.ts';

/** A service or static pod that stays down until a command repairs its node. */
export interface FinalState {
  readonly node: string;
  readonly component: string;
  readonly cause: Cause;
}

export interface RunCauses {
  /** In the doctor's order. */
  readonly all: readonly Cause[];
  /** Without the faults that are normal for a while during a run. */
  readonly unusual: readonly Cause[];
  readonly final: readonly FinalState[];
}

const BRIEF = { isBrief: true } as const;

export function runCausesOf(evidence: Evidence): RunCauses {
  const all = diagnose({ ...evidence, run: undefined }, RULES, BRIEF).filter(isObstacle);
  const unusual = diagnose({ ...evidence, run: { holder: 'this run', nodes: 'any' } }, RULES, BRIEF).filter(isObstacle);
  const final = all.flatMap((cause) => {
    const { finalFor } = RULES.find(({ id }) => id === cause.rule) ?? {};
    return evidence.nodes
      .filter(({ name }) => cause.nodes.includes(name))
      .flatMap((node) => (finalFor?.(node) ?? []).map((component) => ({ node: node.name, component, cause })));
  });

  return { all, unusual, final };
}

/** The rules that only describe the work that a run has yet to do. */
const UNFINISHED_WORK = new Set([
  'in-maintenance',
  'etcd-not-bootstrapped',
  'etcd-cannot-join',
  'extension-missing',
  'vm-missing',
  'cni-migration-unfinished',
  'kubernetes-upgrade-unfinished',
]);

/** Storage holds up only the gate, whose wait quotes it. */
const OF_STORAGE = new Set(['storage-unavailable', 'longhorn-disk-full']);

/** A run waits for a start, and makes its own pod test. */
const LEFT_TO_THE_RUN = new Set(['node-starting', 'api-restarted', 'pod-test-failed']);

/** A failed check only repeats what the run waits for, unless it quotes a problem that a node reports. */
export function isObstacle({ severity, rule, subject }: Cause): boolean {
  if (UNFINISHED_WORK.has(rule) || OF_STORAGE.has(rule) || LEFT_TO_THE_RUN.has(rule)) return false;
  return severity === 'error' && (rule !== 'check-fails' || subject === 'no-diagnostics');
}

/** True if the cause is one of the whole cluster, or if it or one of its consequences is on one of the nodes. */
export function affects(cause: Cause, nodes: readonly string[]): boolean {
  return (
    cause.nodes.length === 0 ||
    [cause, ...cause.consequences].some((fault) => fault.nodes.some((name) => nodes.includes(name)))
  );
}

/** The cause's summary, for use inside a sentence. */
export function causeText({ summary }: Cause): string {
  return summary.replace(/\.$/, '');
}

/** The expected symptoms of a restart of the control plane, or of a reboot of the only node. */
const OF_GAPS = new Set(['api-server-down', 'endpoint-down', 'controller-crashes', 'coredns-down']);

/** All causes, except those of a gap that the plan has announced. A node's problem lets a run name them early. */
export function causesBesideGap({ all, unusual }: RunCauses): readonly Cause[] {
  return all.filter(({ rule }) => !OF_GAPS.has(rule) || unusual.some((other) => other.rule === rule));
}

export interface CauseOfProbe {
  readonly cause: Cause;
  /** The settings that can produce it. */
  readonly settings: readonly SettingName[];
  /** It lies in an object of the cluster, so no machine config has produced it. */
  readonly isOfObject: boolean;
}

/** The cause of a failed pod probe, if a rule knows one that does not end by itself. */
export function probeCauseOf(evidence: Evidence): CauseOfProbe | undefined {
  const isOfProbe = ({ rule }: Fault): boolean => RULES.find(({ id }) => id === rule)?.reads?.join() === 'probe';
  const cause = runCausesOf(evidence).unusual.find(
    (one) => one.mayPass !== true && !isOfProbe(one) && one.consequences.some(isOfProbe),
  );
  const [found] = findProblems(evidence).find(([{ rule }]) => rule.id === cause?.rule) ?? [];
  if (cause === undefined) return undefined;

  const settings = (found?.settings ?? found?.rule.settings ?? []).map(pathOf);
  return { cause, settings, isOfObject: (found?.isOfObject ?? found?.rule.isOfObject) === true };
}
