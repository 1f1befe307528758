/**
 * A feature gate holds back part of a config until the node meets a condition. This module checks whether the condition is met, and whether the
 * node has the held-back config.
 */
import type { FeatureGate, GateCondition } from '../../catalog/features/feature.ts';
import { fails, holds, waits, type ProbeAnswer } from './answer.ts';
import type { NodeReader } from './node-reader.ts';

/** The file into which Talos merges all containerd config fragments. */
const MERGED_CRI_CONFIG = '/etc/cri/conf.d/cri.toml';

/** The gate's first unmet condition. Undefined if the gate is open. */
async function firstUnmetCondition(gate: FeatureGate, reader: NodeReader): Promise<GateCondition | undefined> {
  for (const condition of gate.until) if (!(await isMet(condition, reader))) return condition;
  return undefined;
}

/** Whether the node meets the conditions of all gates. */
export async function areGatesOpen(gates: readonly FeatureGate[], reader: NodeReader): Promise<boolean> {
  for (const gate of gates) if ((await firstUnmetCondition(gate, reader)) !== undefined) return false;
  return true;
}

export async function askGate(gate: FeatureGate, reader: NodeReader): Promise<ProbeAnswer> {
  const [missing, isThere] = await Promise.all([
    firstUnmetCondition(gate, reader),
    hasText(reader, MERGED_CRI_CONFIG, gate.part),
  ]);
  if (missing === undefined)
    return isThere
      ? holds(`${gate.what} is on the node, and its prerequisites are met`)
      : waits(`${gate.what} can be applied now that its prerequisites are met: run \`ichor apply\``);
  const why = `${unmetText(missing)}: ${missing.todo}`;
  return isThere
    ? fails(`${gate.what} is on the node, but a prerequisite is missing: ${why}`)
    : waits(`${gate.what} is held back: ${why}`);
}

async function isMet({ path, lacks }: GateCondition, reader: NodeReader): Promise<boolean> {
  if ((await reader.file(path)) === undefined) return false;
  return lacks === undefined || !(await hasText(reader, path, lacks));
}

async function hasText(reader: NodeReader, path: string, text: string): Promise<boolean> {
  if ((await reader.file(path)) === undefined) return false;
  return new TextDecoder().decode(await reader.session.readFile(path, reader.options)).includes(text);
}

function unmetText({ path, lacks }: GateCondition): string {
  return lacks === undefined ? `${path} does not exist` : `${path} names ${lacks}`;
}
