/**
 * A feature gate holds back part of a config until the node meets a condition. This module checks whether the condition is met, and whether the
 * node has the held-back config.
 */
import type { FeatureGate, GateCondition } from '../../catalog/features/feature.ts';
import { fails, holds, waits, type ProbeAnswer } from './answer.ts';
import type { NodeReader } from './node-reader.ts';

/** The file into which Talos merges all containerd config fragments. */
const MERGED_CRI_CONFIG = '/etc/cri/conf.d/cri.toml';

/** The first unmet condition, with what to do about it. Undefined if all gates are open. */
export async function findUnmetCondition(
  gates: readonly FeatureGate[],
  reader: NodeReader,
): Promise<string | undefined> {
  for (const condition of gates.flatMap(({ until }) => until)) {
    const why = await whyUnmet(condition, reader);
    if (why !== undefined) return `${why}: ${condition.todo}`;
  }
  return undefined;
}

export async function askGate(gate: FeatureGate, reader: NodeReader): Promise<ProbeAnswer> {
  const [why, isThere] = await Promise.all([
    findUnmetCondition([gate], reader),
    hasText(reader, MERGED_CRI_CONFIG, gate.part),
  ]);
  if (why === undefined)
    return isThere
      ? holds(`${gate.what} is on the node, and its prerequisites are met`)
      : waits(`${gate.what} can be applied now that its prerequisites are met: run \`ichor apply\``);

  return isThere
    ? fails(`${gate.what} is on the node, but a prerequisite is missing: ${why}`)
    : waits(`${gate.what} is held back: ${why}`);
}

async function whyUnmet({ path, lacks, contains }: GateCondition, reader: NodeReader): Promise<string | undefined> {
  if ((await reader.file(path)) === undefined) return `${path} does not exist`;
  if (lacks !== undefined && (await hasText(reader, path, lacks))) return `${path} contains ${lacks}`;
  if (contains !== undefined && !(await hasText(reader, path, contains))) return `${path} has no ${contains}`;
  return undefined;
}

async function hasText(reader: NodeReader, path: string, text: string): Promise<boolean> {
  if ((await reader.file(path)) === undefined) return false;
  return new TextDecoder().decode(await reader.session.readFile(path, reader.options)).includes(text);
}
