/** The file that `ichor status --out FILE` writes, for planning without network or secrets. This module checks only the file's shape. */
import { resolve } from 'node:path';
import { IchorError, messageOf } from '../base/errors.ts';
import type { WorkerTaints } from '../observe/facts/node-keys.ts';
import type { Observation } from '../observe/facts/observation.ts';
import type { SeenAddons } from '../observe/observer/offline-addons.ts';
import type { SeenConfigs } from '../observe/observer/offline.ts';
import { refuseNewerFormat } from '../base/format-version.ts';
import { isRecord } from '../base/record.ts';
import { readTextFile } from '../base/text-file.ts';
import { writeJsonFile } from './output.ts';
import { upgradeObservation } from '../observe/observer/stored-observation.ts';
import type { IchorContext } from './context.ts';

export interface ObservationFile extends SeenConfigs {
  readonly v: 1;
  readonly cluster: string;
  readonly observation: Observation;
  /** The cluster file's worker taints at the time of the observation. Absent if not recorded. */
  readonly taints?: WorkerTaints;
  /** The add-ons at the time of the observation. Absent if not recorded. */
  readonly addons?: SeenAddons;
}

export function writeObservationFile(context: IchorContext, file: string, content: ObservationFile): Promise<void> {
  return writeJsonFile(context, file, content);
}

/** The size limit for an observation file. Each node adds 10 to 13 KB. */
const MAX_BYTES = 256 * 1024 * 1024;

export function readObservationFile(cwd: string, file: string, cluster: string): ObservationFile {
  const refuse = (why: string): never => {
    throw new IchorError('invalid-input', `${file} is not an observation that this version of Ichor can read: ${why}`, {
      hint: 'Save an observation with `ichor status --out FILE`.',
    });
  };
  let value: unknown;

  try {
    value = JSON.parse(readTextFile(resolve(cwd, file), file, MAX_BYTES));
  } catch (reason) {
    return refuse(messageOf(reason));
  }

  refuseNewerFormat(value, file, 1);
  if (!isObservationFile(value)) return refuse('expected {"v": 1, "cluster": …, "observation": …, "configs": {…}}');
  if (value.cluster === cluster) return { ...value, observation: upgradeObservation(value.observation) };

  throw new IchorError('invalid-input', `${file} is an observation of the cluster ${value.cluster}, not of ${cluster}`);
}

function isNode(node: unknown): boolean {
  if (!isRecord(node) || typeof node['node'] !== 'string' || !isRecord(node['facts'])) return false;
  return (
    isRecord(node['reached']) &&
    typeof node['reached']['kind'] === 'string' &&
    Object.values(node['facts']).every(isFact)
  );
}

function isFact(fact: unknown): boolean {
  return isRecord(fact) && (fact['kind'] === 'unread' || (fact['kind'] === 'read' && 'value' in fact));
}

function isObservationFile(value: unknown): value is ObservationFile {
  const observation = isRecord(value) ? value['observation'] : undefined;
  return (
    isRecord(value) &&
    value['v'] === 1 &&
    typeof value['cluster'] === 'string' &&
    [value['configs'], value['rewritten'] ?? {}, value['addons'] ?? {}].every(
      (all) => isRecord(all) && Object.values(all).every((text) => typeof text === 'string'),
    ) &&
    (value['taints'] === undefined || (isRecord(value['taints']) && Object.values(value['taints']).every(isRecord))) &&
    isRecord(observation) &&
    isFact(observation['kubernetes']) &&
    Array.isArray(observation['nodes']) &&
    observation['nodes'].every(isNode)
  );
}
