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

export function retiredVariablesPass({ variables = [], digest, redactor, rendered }: PassDeps): ObservationPass {
  return async (seen, { observer, request, signal }) => {
    if (!isFullObservation(request) || seen.kubernetes.kind === 'unread') return seen;
    const quoted = new Set(seen.nodes.flatMap(quotedValues));
    const session = observer.kubernetes.session();
    if (quoted.size === 0 || session === undefined) return seen;
    const retired = new Set((await readMarks(session.objects, signal).catch(rethrowIfNewerFormat)) ?? []);
    signal.throwIfAborted();
    for (const value of variables) retired.delete(markOf(value, digest));
    const found = [...quoted].flatMap((text) => markedParts(text, retired, digest));
    // A value that the file now has in the clear is no secret any more.
    redactor.add(found.filter((value) => ![...rendered.values()].some(({ config }) => config.includes(value))));
    return seen;
  };
}

/** The texts in which an observation quotes what a node has and the file does not. */
function quotedValues(node: NodeObservation): readonly string[] {
  const { facts } = node;
  const { differences = [], unwantedStored = [] } = valueOf(facts.config) ?? {};
  return [
    ...[...differences.filter(({ change }) => change !== 'added'), ...unwantedStored].flatMap(
      ({ document, path, from, to, content }) => [document, path, content?.from ?? from, content?.to ?? to],
    ),
    ...(valueOf(facts.nodeDrift) ?? []).flatMap(({ key, present }) => [key, present]),
    ...(valueOf(facts.ineffective) ?? []).map(({ running }) => running),
    ...laggingComponents(node).map(({ why }) => why),
  ].filter((text) => text !== undefined);
}

function markedParts(text: string, marks: ReadonlySet<string>, digest: Digest): readonly string[] {
  const parts: string[] = [];
  for (const length of new Set([...marks].map((mark) => Number.parseInt(mark, 10))))
    for (let start = 0; start + length <= text.length; start += 1) parts.push(text.slice(start, start + length));
  return parts.filter((part) => marks.has(markOf(part, digest)));
}

function markOf(value: string, digest: Digest): string {
  return `${value.length}:${digest(`variable ${value}`).slice(0, 16)}`;
}

async function readMarks(objects: ObjectServer, signal: AbortSignal): Promise<readonly string[]> {
  const found = await getRecord(objects, RECORDS.variables, { signal });
  return texts(found ?? {}, 'data')['marks']?.match(/\d+:\w+/g) ?? [];
}
