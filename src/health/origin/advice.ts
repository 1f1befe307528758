/**
 * Fits the remedy of every rule to where its fault comes from. A rule words the fix for a setting that is in the cluster file. This step adds
 * the line and the run's flags, or replaces the fix if no edit of the file would cure.
 */
import { groupBy, nodeNames } from '../../base/node-names.ts';
import type { ChangedObject, Evidence } from '../evidence.ts';
import { conditional, deleteCommand, inspect, type Remedy, type RemedyCommand } from '../remedy.ts';
import { isError, type Problem } from '../rule.ts';
import { settingName } from './match.ts';
import {
  driftOn,
  isImage,
  mayBeUnsent,
  needsPrune,
  pathOf,
  questionOf,
  trace,
  type Drift,
  type Trace,
  type Written,
} from './trace.ts';
import { canUndo, listed, patchBack, undoOf, type FindPlan, type Undo, type Work } from './undo.ts';
import { renewalOf } from './renewal.ts';
import { forNodeConfig } from '../without-file/advice.ts';
import { overlapsSetting, nameOfDocument } from '../../talos/settings/setting.ts';

type Parts = readonly (string | RemedyCommand)[];

interface Traced extends Trace {
  readonly problem: Problem;
  readonly evidence: Evidence;
  readonly findPlan: FindPlan;
  /**
   * The work for the cluster's other errors. One run does it all, since a run that leaves a fault may wait for
   * the cluster to be healthy.
   */
  readonly elsewhere: Work;
  readonly isBrief: boolean;
}

export function adviseByOrigin(
  problems: readonly Problem[],
  evidence: Evidence,
  findPlan: FindPlan,
  isBrief = false,
): (problem: Problem, remedy: Remedy) => Remedy {
  const traces = new Map(problems.map((problem) => [problem, trace(problem, evidence)]));
  return (problem, remedy) => {
    const others = [...traces].flatMap(([other, its]) => (other !== problem && other.some(isError) ? its : []));
    const elsewhere = {
      drifted: others.flatMap(({ drifted }) => drifted.filter(canUndo)),
      edited: others.flatMap(({ drifted, written, isQuoted }) => (drifted.length === 0 && isQuoted ? written : [])),
    };
    const own = traces.get(problem);

    return own === undefined
      ? remedy
      : advise([remedy].flat(), { ...own, problem, evidence, findPlan, elsewhere, isBrief });
  };
}

function advise(remedy: Parts, traced: Traced): Parts {
  const { problem, drifted, written, objects, manifests } = traced;
  const afterwards = [problem[0].rule.afterwards ?? []].flat();
  const hasFile = traced.evidence.accessFlags === undefined;

  // The rule knows the cure already.
  if (remedy.some((part) => typeof part !== 'string' && part.role === 'cure'))
    return hasFile ? withFlags(remedy, traced) : remedy;
  if (drifted.length > 0) return [...forDrift(traced), ...afterwards];

  const missing = objects.filter(({ editedBy }) => editedBy === undefined);
  if (missing.length > 0) {
    const undo = undoOf(traced.elsewhere, traced.evidence, traced.findPlan);
    const names = listed(missing.map(({ object }) => object));
    const purpose = ` to restore ${missing.length === 1 ? 'it' : 'them'}.`;

    return [`The cluster lacks ${names}. Run `, undo.command, purpose, ...sideEffects(undo, traced)];
  }

  const forSettings = hasFile ? (written.length > 0 ? forFile : forNoSetting) : forNodeConfig;
  const general = [...forSettings(remedy, traced), ...afterwards];
  if (objects.length > 0)
    return [
      ...forEditedObjects(objects, afterwards.length > 0),
      ...afterwards,
      ' To keep the edit instead: ',
      ...general,
    ];

  if (manifests.length > 0 && !hasFile)
    return [
      ...general,
      ` An inline manifest in the machine config of ${listed(manifests)} defines that object. Correct it there too.`,
    ];

  if (manifests.length > 0)
    return [
      ...general,
      ` An inline manifest of the cluster file defines that object (${listed(manifests)}). Correct it there too, and run `,
      { ...conditional('ichor apply'), confirm: ['sync:manifests'] },
      '. Ichor does not delete the object.',
    ];

  return [...(hasFile ? withUnknownOrigin(general, remedy, traced) : general), ...otherGuesses(traced)];
}

function otherGuesses({ problem, evidence, written, isQuoted, isBrief }: Traced): Parts {
  const renewal = isQuoted ? [] : renewalOf(problem, evidence);
  if (!isBrief || written.length === 0 || renewal.length === 0) return renewal;

  return [' If that is not the cause, ', inspect('ichor doctor --verbose'), ' lists other fixes.'];
}

function forDrift(traced: Traced): Parts {
  const { drifted, written, isQuoted, elsewhere, evidence } = traced;
  const isExtra = drifted.every(({ change }) => change === 'removed');
  const lead = isExtra
    ? `The cluster file does not have ${settingsText(drifted)}, which is set on ${nodesText(drifted)}.`
    : `The config of ${nodesText(drifted)} differs from the cluster file in ${settingsText(drifted)}.`;
  const rest =
    written.length > 0
      ? ` If the problem persists, correct ${placesText(written)} in the cluster file.`
      : isQuoted
        ? ''
        : ' If the problem persists, run the doctor again.';
  const patches = drifted.flatMap((setting) => patchBack(setting) ?? []);
  if (patches.length > 0)
    return [lead, ...patches.flatMap((patch, index) => [index === 0 ? ' Run ' : ' and ', patch]), `.${rest}`];
  if (!drifted.some(canUndo))
    return [
      `${lead} A plain apply does not undo that. `,
      inspect('ichor plan'),
      ` shows both values and the required steps.${rest}`,
    ];

  const undo = undoOf(
    { ...elsewhere, drifted: [...drifted.filter(canUndo), ...elsewhere.drifted] },
    evidence,
    traced.findPlan,
  );
  const verb = isExtra ? 'remove' : 'correct';
  const run = undo.isProven
    ? [`${lead} Run `, undo.command, `, which ${verb}s it.`]
    : [`${lead} To ${verb} it, run `, undo.command, '.'];

  return [...run, ...sideEffects(undo, traced), rest];
}

function forFile(remedy: Parts, traced: Traced): Parts {
  const run = remedy.some(isApply) ? [] : [' After you edit the file, run ', conditional('ichor apply'), '.'];
  const places = placesText(traced.written);

  return withFlags(
    traced.isQuoted
      ? [`The cluster file sets ${places}. `, ...remedy, ...run]
      : [...remedy, ` In the cluster file, check ${places}.`, ...run],
    traced,
  );
}

function forNoSetting(remedy: Parts, traced: Traced): Parts {
  const [{ rule, withoutSetting = rule.withoutSetting }] = traced.problem;
  return withoutSetting !== undefined && traced.isComplete ? [withoutSetting].flat() : withFlags(remedy, traced);
}

/** Gives a rule's own `ichor apply` the flags that it needs, if the rule is about settings or objects. */
function withFlags(remedy: Parts, traced: Traced): Parts {
  const { problem, written, elsewhere, evidence } = traced;
  const [{ rule, settings = rule.settings ?? [] }] = problem;
  if (!remedy.some(isApply) || (settings.length === 0 && rule.objects === undefined)) return remedy;

  const { nodes: names } = questionOf(problem, evidence);
  // If the file has no such setting yet, the rule's first one is what the user adds.
  const added = settings
    .slice(0, 1)
    .flatMap((pattern) =>
      evidence.nodes
        .filter(
          ({ name, isControlPlane }) =>
            names.includes(name) && (isControlPlane || !pathOf(pattern).path.startsWith('cluster.')),
        )
        .map(({ name: node }) => ({ ...pathOf(pattern), node })),
    );
  const edited = [...(written.length > 0 ? written : added), ...elsewhere.edited];
  const undo = undoOf({ drifted: elsewhere.drifted, edited }, evidence, traced.findPlan);

  return [
    ...remedy.map((part) =>
      isApply(part) ? { ...part, ...undo.command, role: part.role === 'cure' ? undo.command.role : part.role } : part,
    ),
    ...sideEffects(undo, traced),
  ];
}

/** A run restores a deleted object of Talos' manifests, but leaves an edited one alone. */
function forEditedObjects(objects: readonly ChangedObject[], hasOwnRestart: boolean): Parts {
  const lead = [...groupBy(objects, ({ editedBy }) => editedBy)]
    .map(([editor, own]) => `${listed(own.map(({ object }) => object))} was edited by ${editor}`)
    .join('; ');
  const confirm = [...new Set(objects.flatMap(({ addon }) => (addon ? `overwrite:addon/${addon.name}` : [])))];
  const ofTalos = objects.flatMap(({ addon, object }) => (addon === undefined ? object : []));

  // Only CoreDNS reloads its ConfigMap, and that may take minutes.
  const reader = /^ConfigMap kube-system\/(kube-flannel|kube-proxy|coredns)/m.exec(ofTalos.join('\n'))?.[1];
  const copies = ofTalos.flatMap((object) => {
    const [, namespace = '', name] = /^ConfigMap ([^/]+)\/(.*)$/.exec(object) ?? [];
    const command = inspect('kubectl -n', namespace, 'get', `configmap/${name}`, '-o', 'yaml');
    return name === undefined ? [] : [' Save the output of ', command, ' as a copy of the edit.'];
  });

  // A rollback keeps the pods that still work. It goes back one revision, which may be an edited one too.
  const rollbacks = ofTalos.flatMap((object) => {
    const [, kind, namespace = '', name = ''] = /^(Deployment|DaemonSet) ([^/]+)\/(.*)$/.exec(object) ?? [];
    return kind === undefined
      ? []
      : [conditional('kubectl -n', namespace, 'rollout', 'undo', `${kind.toLowerCase()}/${name}`)];
  });

  return [
    `${lead}.`,
    ...copies,
    ` To undo ${copies.length > 0 ? 'the edit' : 'that'}, run `,
    ...rollbacks.flatMap((command, index) => [
      command,
      index < rollbacks.length - 1 ? ' and ' : '. If the problem persists, run ',
    ]),
    ...ofTalos.flatMap((object) => [deleteCommand(object), ', then ']),
    { ...conditional('ichor apply'), ...(confirm.length > 0 && { confirm }) },
    ...(reader === undefined || (reader === 'coredns' && hasOwnRestart)
      ? []
      : [
          ', then ',
          conditional(
            'kubectl -n kube-system rollout restart',
            reader === 'coredns' ? 'deployment' : 'daemonset',
            reader,
          ),
        ]),
    rollbacks.length > 0 ? '. Its pods are down in the meantime.' : '.',
  ];
}

/** Adds advice on hand edits to a rule's `general` advice, since a symptom may come from a setting that the rule does not list. */
function withUnknownOrigin(general: Parts, remedy: Parts, traced: Traced): Parts {
  const { problem, evidence, written, isQuoted } = traced;
  const [{ rule, settings = rule.settings ?? [] }] = problem;

  // Without a node's config, Ichor cannot tell where a setting came from.
  const isConfigUnread = affectedNodes(traced).some(({ facts }) => facts.config === undefined);
  if (isConfigUnread && settings.length > 0 && remedy.some(isApply))
    return written.length > 0
      ? general
      : [...general, ' If the setting was made on the node by hand, run ', conditional('ichor apply --prune'), '.'];

  if (isQuoted || !problem.some(isError) || evidence.run !== undefined) return general;

  const suspects = suspectedEdits(traced);
  if (suspects.length === 0) return general;

  // An edit comes before the general advice only if it is the likely cause.
  const advice = undoAdvice(suspects, traced);
  const isLikely = suspects.some((edit) => isListedByRule(edit, traced) && needsPrune(edit) && edit.wasFound !== true);
  if (!isLikely) return [...general, ' ', ...advice];

  // Without the file's settings, the rule's own advice could only list every other way.
  return traced.isComplete
    ? [...advice, ' Otherwise: ', ...general]
    : [...advice, ' Otherwise run ', inspect('ichor doctor'), '.'];
}

function affectedNodes({ problem, evidence }: Traced): Traced['evidence']['nodes'] {
  const { nodes } = questionOf(problem, evidence);
  return evidence.nodes.filter(({ name }) => nodes.includes(name));
}

/** Returns the hand edits on the problem's nodes that a run can undo, that no other problem claims, and that may have caused this one. */
function suspectedEdits(traced: Traced): readonly Drift[] {
  const { problem, evidence, elsewhere } = traced;
  const [{ rule, follows = rule.follows ?? [] }] = problem;
  const isClaimed = (edit: Drift): boolean =>
    elsewhere.drifted.some((other) => other.node === edit.node && settingName(other) === settingName(edit));

  // A rule that follows no other rule knows its cause. A setting that only the file has is most likely not applied yet.
  const mayBeCause = (edit: Drift): boolean =>
    isListedByRule(edit, traced) || (follows.length > 0 && edit.change !== 'added' && edit.wasFound !== true);

  return affectedNodes(traced)
    .flatMap(driftOn)
    .filter((edit) => canUndo(edit) && !isClaimed(edit) && !isImage(edit) && !mayBeUnsent(edit, evidence))
    .filter(mayBeCause);
}

function isListedByRule(edit: Drift, { problem, evidence }: Traced): boolean {
  const { patterns } = questionOf(problem, evidence);
  return patterns.some((pattern) => typeof pattern === 'string' && overlapsSetting(edit, pathOf(pattern)));
}

function undoAdvice(edits: readonly Drift[], traced: Traced): Parts {
  const { elsewhere, evidence, findPlan } = traced;
  const undo = undoOf({ ...elsewhere, drifted: [...edits, ...elsewhere.drifted] }, evidence, findPlan);

  return [
    `The config of ${nodesText(edits)} differs from the cluster file in ${settingsText(edits)}. If that change caused the problem, run `,
    { ...undo.command, role: 'conditional' },
    '.',
    ...sideEffects(undo, traced),
  ];
}

function sideEffects({ isProven, notes }: Undo, { elsewhere, drifted: own }: Traced): Parts {
  const drifted = elsewhere.drifted.filter(
    (other) => !own.some((setting) => settingName(setting) === settingName(other)),
  );
  if (drifted.length === 0) return notes;
  const does = isProven ? 'also undoes' : 'is also meant to undo';
  return [` That run ${does} ${settingsText(drifted)}, for another problem.`, ...notes];
}

function isApply(part: Parts[number]): part is RemedyCommand {
  return typeof part !== 'string' && part.argv.join(' ') === 'ichor apply';
}

function settingsText(drifted: readonly Drift[]): string {
  return listed(drifted.map((setting) => `\`${settingName(setting)}\``));
}

function nodesText(drifted: readonly Drift[]): string {
  return nodeNames([...new Set(drifted.map(({ node }) => node))]);
}

/** One key of the file may render several settings, and a named document is one thing. The first setting stands for them all. */
function placesText(written: readonly Written[]): string {
  const isNamed = (setting: Written): boolean => nameOfDocument(setting) !== undefined;
  const firsts = (all: readonly Written[], keyOf: (setting: Written) => string): readonly Written[] =>
    [...groupBy(all, keyOf).values()].map(([first]) => first);
  const places = [
    ...written.filter((setting) => !isNamed(setting)),
    ...firsts(written.filter(isNamed), ({ document }) => document),
  ];

  return listed(
    firsts(places, ({ where }) => where).map((setting) => `\`${settingName(setting)}\` (${setting.where})`),
  );
}
