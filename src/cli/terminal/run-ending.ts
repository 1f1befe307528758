/** Formats a run's result: the cluster's state, saved files and the next command. */
import { isPassedOrSkipped } from '../../app/views/conditions.ts';
import { counted } from '../../base/plural.ts';
import { outcomeOf, undoneText, type RunResult } from '../../lifecycle/core/index.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { Colours } from './colours.ts';
import { renderConditions } from './conditions.ts';
import { worstOpenItem } from '../../health/open-item.ts';

export interface EndingView {
  readonly colours: Colours;
  /** The nodes as observed after the last step. */
  readonly nodes?: readonly NodeObservation[];
  /** Flags that the next command needs as well: ` --file lab.yaml`. */
  readonly flags?: string;
  /** The run found nothing to do, and its message does not say so. */
  readonly isUnchanged?: boolean;
}

export function renderEnding(result: RunResult, view: EndingView): string {
  const { exit, message, conditions, hasBreak, saved = [] } = result;
  const { colours, nodes } = view;
  const hint = hintWithoutSafeguard(result);

  // Skip a failed condition that the result message already quotes. After a break, passed checks would read as the verdict.
  const others = conditions.filter((condition) =>
    isPassedOrSkipped(condition) ? hasBreak !== true : !message.includes(condition.message),
  );
  const word =
    exit === 0 ? colours.green('done') : exit === 2 ? colours.yellow('changes pending') : colours.red('not done');

  // List causes only if the run did not fail. After a failure, the doctor has already printed them.
  const isEnded = exit === 0 || exit === 2;
  // The last line says what an edit has left behind.
  const causes = isEnded ? result.causes?.filter(({ rule }) => rule !== 'setting-stays') : [];
  const state = nodes === undefined || !isEnded ? undefined : clusterStateText(nodes);

  // A refusal gives the whole reason. The health of the unfinished cluster would be a false lead.
  const isRefused =
    exit === 4 && (result.outcomes.length === 0 || result.outcomes.some(({ kind }) => kind === 'failed'));

  // A path stays on one line, so that it can be copied.
  const files = saved.map(({ what, path }) => `Saved ${what}: ${path}`);
  const undone = undoneText(result.undone);

  return [
    ...(isRefused ? [] : renderConditions(others, colours, causes)),
    // A failure ends with its hint.
    ...(isEnded ? [] : files),
    `${word}: ${message}`,
    ...(exit === 0 && view.isUnchanged === true ? ['  Nothing was changed: the plan has no steps.'] : []),
    ...(state === undefined ? [] : [`  ${state}`]),
    ...(hint === undefined ? [] : [`  hint: ${hint}`]),
    ...(isEnded ? files : []),
    ...(isEnded ? (result.applications ?? []).map(applicationLine) : []),
    ...nextLines(result, view.flags),
    ...(undone === undefined ? [] : [undone]),
  ].join('\n');
}

function applicationLine({ name, url, unready }: NonNullable<RunResult['applications']>[number]): string {
  if (unready === undefined) return `Open ${name}: ${url}`;
  return `${name} is not reachable yet${url === undefined ? '' : ` at ${url}`}: ${unready}`;
}

/** The safeguard is printed under "Next:" instead. */
function hintWithoutSafeguard({ hint, safeguard }: RunResult): string | undefined {
  const lines = hint?.split('\n').filter((line) => line !== safeguard);

  return lines?.join('\n') || undefined;
}

/** A run ends with one "Next:". The instructions that protect data come first, and are given after a failure too. */
function nextLines(result: RunResult, flags = ''): readonly string[] {
  const safeguards = [result, ...(result.saved ?? [])].flatMap(({ safeguard }) => safeguard ?? []);
  const commands = suggestNextCommands(result).map((next) => (next.startsWith('ichor ') ? `${next}${flags}` : next));
  const items = [...safeguards, ...commands];

  return items.length > 1 ? ['Next:', ...items.map((item) => `  ${item}`)] : items.map((item) => `Next: ${item}`);
}

/** Suggests the next commands. After a failure, the hint does that. */
function suggestNextCommands(result: RunResult): readonly string[] {
  const { exit, outcomes } = result;
  if (result.next !== undefined) return [result.next];
  if (exit !== 0) return [];

  const declared = outcomes.flatMap(({ kind, step }) => (kind === 'done' ? (outcomeOf(step).next ?? []) : []));
  return [...new Set([worstOpenItem(result)?.next ?? [], declared].flat())];
}

/** `5 of 5 nodes Ready, Talos v1.13.9, Kubernetes v1.36.3` */
function clusterStateText(nodes: readonly NodeObservation[]): string | undefined {
  const registered = nodes.flatMap(({ facts }) => valueOf(facts.kubernetesNode) ?? []);
  if (registered.length === 0) return undefined;

  const versions = (all: readonly string[]): string => [...new Set(all)].join(' and ');
  const talos = versions(nodes.flatMap(({ facts }) => valueOf(facts.talos) ?? []));
  const ready = registered.filter((node) => node.ready).length;
  const count = `${ready} of ${counted(nodes.length, 'node')} Ready`;

  return `${count}, Talos ${talos}, Kubernetes ${versions(registered.map(({ kubelet }) => kubelet))}`;
}
