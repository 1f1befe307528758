/** Annotates a Node with the gate checks and commands that are due once it is back, so that the next run can finish an interrupted one. */
import type { KubernetesCallOptions, ObjectServer } from '../port.ts';
import { RECORDS } from '../records.ts';

export const GATES_DUE = RECORDS.gatesDue.name;
export const COMMANDS_DUE = RECORDS.commandsDue.name;

const nodeAddress = (name: string) => ({ apiVersion: 'v1', plural: 'nodes', name });

export function noteGates(
  objects: ObjectServer,
  name: string,
  state: 'due' | 'passed',
  options: KubernetesCallOptions,
): Promise<void> {
  return annotate(objects, name, { [GATES_DUE]: state === 'due' ? 'true' : null }, options);
}

/** The gates whose `after` command is still due, in the order in which they started. */
export async function dueCommands(
  objects: ObjectServer,
  name: string,
  options: KubernetesCallOptions,
): Promise<readonly string[]> {
  const node = await objects.get(nodeAddress(name), options);
  return node?.metadata.annotations?.[COMMANDS_DUE]?.split(',') ?? [];
}

export function noteCommands(
  objects: ObjectServer,
  name: string,
  gates: readonly string[],
  options: KubernetesCallOptions,
): Promise<void> {
  return annotate(objects, name, { [COMMANDS_DUE]: gates.length === 0 ? null : gates.join(',') }, options);
}

/** Does nothing if the Node no longer exists. */
async function annotate(
  objects: ObjectServer,
  name: string,
  annotations: Readonly<Record<string, string | null>>,
  options: KubernetesCallOptions,
): Promise<void> {
  if ((await objects.get(nodeAddress(name), options)) === undefined) return;
  await objects.merge(nodeAddress(name), { metadata: { annotations } }, options);
}
