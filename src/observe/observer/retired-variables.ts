/** Lets the redactor recognise a value after its variable has left the file or changed. The cluster keeps a keyed digest of each sent value. */
import { rethrowIfNewerFormat } from '../../base/format-version.ts';
import type { Cluster } from '../../spec/model.ts';
import type { NodeSessions } from '../discovery/node-sessions.ts';
import type { Redactor } from '../../secrets/redact.ts';
import { valueOf, type NodeObservation } from '../facts/observation.ts';
import type { Digest } from '../machine-config/digest.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import { laggingComponents } from '../facts/not-in-effect.ts';
import type { ConfigSecrets } from './config-secrets.ts';
import { settingLabel } from '../../talos/settings/setting.ts';
import { markOf, readMarks, readNotedMarks, type VariableDeps } from './variable-record.ts';

export interface UnreadRecord {
  readonly cluster: Cluster;
  readonly reach: Pick<NodeSessions, 'reach'>;
  /** The marks that this computer has noted. */
  readonly noted: readonly string[];
}

interface PassDeps extends VariableDeps {
  readonly cluster: Cluster;
  /** Asked only while no API server answers. */
  readonly mayHaveHadVariables: (record: UnreadRecord, signal: AbortSignal) => Promise<boolean>;
  readonly redactor: Redactor;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
}

/**
 * Compares what the nodes have and the file lacks with the record. A match is hidden everywhere. If the record cannot be read, any of these values
 * may be a former secret, so all are shown and stored only as digests.
 */
export function retiredVariablesPass(deps: PassDeps, configSecrets: ConfigSecrets): ObservationPass {
  const { variables = [], cluster, digest, redactor, rendered } = deps;
  const wanted = (): readonly WantedConfig[] =>
    [...rendered.values()].filter(({ followsNode }) => followsNode !== true);
  const isInFile = (value: string): boolean => wanted().some(({ config }) => config.includes(value));

  // A run that breaks the API server has read the record before.
  let marks: readonly string[] | undefined;
  let mayHaveHad: boolean | undefined;

  return async (seen, { observer, request, signal }) => {
    const unexplained = configSecrets.takeUnexplained();
    const quoted = new Set([...unexplained, ...(isFullObservation(request) ? seen.nodes.flatMap(quotedValues) : [])]);
    if (quoted.size === 0) return seen;

    const session = seen.kubernetes.kind === 'unread' ? undefined : observer.kubernetes.session();
    marks = (await (session && readMarks(session.objects, signal).catch(rethrowIfNewerFormat))) ?? marks;
    signal.throwIfAborted();

    const noted = await readNotedMarks(deps.notes);
    const retired = new Set([...(marks ?? []), ...noted]);
    for (const value of variables) retired.delete(markOf(value, digest));
    const found = [...quoted].flatMap((text) => markedParts(text, retired, digest));

    // A value that the file now has in the clear is no secret any more.
    redactor.addFormer(found.filter((value) => !isInFile(value)));

    // Without a file, the digests' key comes from a node, and is the wrong one after a rotation. Only a match proves it right.
    const isKeyUnproven = wanted().length === 0 && retired.size > 0 && found.length === 0;
    if (marks !== undefined && !isKeyUnproven) return seen;

    const lingering = seen.nodes.flatMap(valuesStillInEffect).filter((value) => !isInFile(value));
    redactor.withhold([...unexplained, ...lingering], digest);

    const doubtful = [...unexplained.filter((value) => !isInFile(value)), ...lingering];
    if (doubtful.length === 0) return seen;

    mayHaveHad ??= isKeyUnproven || (await deps.mayHaveHadVariables({ cluster, reach: observer.reach, noted }, signal));
    if (mayHaveHad) redactor.conceal(doubtful, digest);

    return seen;
  };
}

/** The values with which a node runs although its config has others. */
function valuesStillInEffect({ facts }: NodeObservation): readonly string[] {
  return (valueOf(facts.ineffective) ?? []).flatMap(({ running }) => running ?? []);
}

/** The texts other than config values in which an observation quotes what a node has and the file does not. */
function quotedValues(node: NodeObservation): readonly string[] {
  const { facts } = node;
  const { differences = [], unwantedStored = [] } = valueOf(facts.config) ?? {};
  const onNode = [...differences.filter(({ change }) => change !== 'added'), ...unwantedStored];

  return [
    ...onNode.map((difference) => settingLabel(difference)),
    ...(valueOf(facts.kubernetesNode)?.aftereffects?.entries ?? []).flatMap(({ key, text }) => [key, text]),
    ...(valueOf(facts.nodeDrift) ?? []).flatMap(({ key, present }) => [key, present]),
    ...valuesStillInEffect(node),
    ...laggingComponents(node).map(({ why }) => why),
  ].filter((text) => text !== undefined);
}

function markedParts(text: string, marks: ReadonlySet<string>, digest: Digest): readonly string[] {
  const parts: string[] = [];
  for (const length of lengthsOf(marks))
    for (let start = 0; start + length <= text.length; start += 1) parts.push(text.slice(start, start + length));
  return parts.filter((part) => marks.has(markOf(part, digest)));
}

/** The marked values that are a part of these values of a config. */
export function variablesInValues(
  values: readonly string[],
  marks: readonly string[],
  digest: Digest,
): readonly string[] {
  const known = new Set(marks);

  return [...new Set(values.flatMap((text) => markedParts(text, known, digest)))];
}

/**
 * The values of variables that these log lines quote, present or former. A log outlives an edit: Talos logs a search domain or a time server when
 * it sets one. Logs are long, so only whole words and runs of words are compared.
 */
export function markedWords(lines: readonly string[], marks: ReadonlySet<string>, digest: Digest): readonly string[] {
  const lengths = lengthsOf(marks);
  const candidates = new Set(lines.flatMap((line) => partsBetweenWords(line, lengths)));

  return [...candidates].filter((part) => marks.has(markOf(part, digest)));
}

function partsBetweenWords(line: string, lengths: readonly number[]): readonly string[] {
  if (lengths.length === 0) return [];

  const isInsideWord = (index: number): boolean => index > 0 && /^[a-z\d]{2}$/i.test(line.slice(index - 1, index + 1));
  const borders = new Set(
    Array.from({ length: line.length + 1 }, (_, index) => index).filter((index) => !isInsideWord(index)),
  );

  return [...borders].flatMap((start) =>
    lengths.filter((length) => borders.has(start + length)).map((length) => line.slice(start, start + length)),
  );
}

function lengthsOf(marks: ReadonlySet<string>): readonly number[] {
  return [...new Set([...marks].map((mark) => Number.parseInt(mark, 10)))];
}
