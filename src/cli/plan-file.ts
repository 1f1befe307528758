/** Reads a saved plan. Only its shape is checked, since it is compared with a fresh plan before anything runs. */
import { resolve } from 'node:path';
import { IchorError, messageOf } from '../base/errors.ts';
import { refuseNewerFormat } from '../base/format-version.ts';
import { isRecord } from '../base/record.ts';
import { readTextFile } from '../base/text-file.ts';
import type { Plan } from '../lifecycle/core/index.ts';

export async function readPlanFile(cwd: string, file: string): Promise<Plan> {
  const refuse = (why: string): never => {
    throw new IchorError('invalid-input', `${file} is not a plan that this version of Ichor can run: ${why}`, {
      hint: 'Save a new plan with `ichor plan --out FILE`.',
    });
  };
  let value: unknown;

  try {
    value = JSON.parse(readTextFile(resolve(cwd, file), file));
  } catch (reason) {
    return refuse(messageOf(reason));
  }

  refuseNewerFormat(value, file, 1);
  return isPlan(value) ? value : refuse('expected {"v": 1, "cluster": …, "specDigest": …, "steps": […]}');
}

function isPlan(value: unknown): value is Plan {
  return (
    isRecord(value) &&
    value['v'] === 1 &&
    typeof value['cluster'] === 'string' &&
    typeof value['specDigest'] === 'string' &&
    Array.isArray(value['steps']) &&
    value['steps'].every((step) => isRecord(step) && typeof step['id'] === 'string' && Array.isArray(step['facts']))
  );
}
