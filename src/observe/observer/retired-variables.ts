/** Lets the redactor recognise a value after its variable has left the file or changed. The cluster keeps a keyed digest of each sent value. */
import { rethrowIfNewerFormat } from '../../base/format-version.ts';
import { texts } from '../../kubernetes/objects.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { getRecord, putRecord, RECORDS } from '../../kubernetes/records.ts';
import type { Redactor } from '../../secrets/redact.ts';
import { valueOf, type NodeObservation } from '../facts/observation.ts';
import type { Digest } from '../machine-config/digest.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';
import { laggingComponents } from '../facts/not-in-effect.ts';
import type { ConfigSecrets } from './config-secrets.ts';
import { settingLabel } from '../../talos/settings/setting.ts';

export interface VariableDeps {
  /** The current values of the file's variables. Samples are left out. */
  readonly variables?: readonly string[];
  readonly digest: Digest;
}

const MAX_RETIRED = 50;

export async function recordVariables(
  { variables = [], digest }: VariableDeps,
  objects: ObjectServer,
  signal: AbortSignal,
): Promise<void> {
  if (variables.length === 0) return;
  const before = await readMarks(objects, signal);
  const current = variables.map((value) => markOf(value, digest));
  if (current.every((mark) => before.includes(mark))) return;
  const retired = before.filter((mark) => !current.includes(mark)).slice(0, MAX_RETIRED);
  await putRecord(objects, RECORDS.variables, { data: { marks: [...current, ...retired].join(' ') } }, { signal });
}

interface PassDeps extends VariableDeps {
  readonly redactor: Redactor;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
}

/**
 * Compares what the nodes have and the file lacks with the record. A match is hidden everywhere. If the record cannot be read, any of these values
 * may be a former secret, so all are kept out of what is stored or sent.
 */
export function retiredVariablesPass(deps: PassDeps, configSecrets: ConfigSecrets): ObservationPass {
  const { variables = [], digest, redactor, rendered } = deps;
  const wanted = (): readonly WantedConfig[] =>
    [...rendered.values()].filter(({ followsNode }) => followsNode !== true);
  const isInFile = (value: string): boolean => wanted().some(({ config }) => config.includes(value));

  return async (seen, { observer, request, signal }) => {
    const unexplained = configSecrets.takeUnexplained();
    const quoted = new Set([...unexplained, ...(isFullObservation(request) ? seen.nodes.flatMap(quotedValues) : [])]);
    if (quoted.size === 0) return seen;

    const session = seen.kubernetes.kind === 'unread' ? undefined : observer.kubernetes.session();
    const marks = await (session && readMarks(session.objects, signal).catch(rethrowIfNewerFormat));
    signal.throwIfAborted();

    const retired = new Set(marks);
    for (const value of variables) retired.delete(markOf(value, digest));
    const found = [...quoted].flatMap((text) => markedParts(text, retired, digest));

    // A value that the file now has in the clear is no secret any more.
    redactor.add(found.filter((value) => !isInFile(value)));

    // Without a file, the digests' key comes from a node, and is the wrong one after a rotation. Only a match proves it right.
    const isKeyUnproven = wanted().length === 0 && retired.size > 0 && found.length === 0;
    if (marks === undefined || isKeyUnproven) {
      const lingering = seen.nodes.flatMap(valuesStillInEffect).filter((value) => !isInFile(value));
      redactor.withhold([...unexplained, ...lingering], digest);
    }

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

/** The values of variables, present or former, that are a part of these values of a config. */
export async function variablesInValues(
  values: readonly string[],
  objects: ObjectServer,
  digest: Digest,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const marks = new Set(await readMarks(objects, signal));

  return [...new Set(values.flatMap((text) => markedParts(text, marks, digest)))];
}

/**
 * The values of variables that these log lines quote, present or former. A log outlives an edit: Talos logs a search domain or a time server when
 * it sets one. Logs are long, so only whole words and runs of words are compared.
 */
export async function variablesInLogs(
  lines: readonly string[],
  objects: ObjectServer,
  digest: Digest,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const marks = new Set(await readMarks(objects, signal));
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

function markOf(value: string, digest: Digest): string {
  return `${value.length}:${digest(`variable ${value}`).slice(0, 16)}`;
}

async function readMarks(objects: ObjectServer, signal: AbortSignal): Promise<readonly string[]> {
  const found = await getRecord(objects, RECORDS.variables, { signal });
  return texts(found ?? {}, 'data')['marks']?.match(/\d+:\w+/g) ?? [];
}
