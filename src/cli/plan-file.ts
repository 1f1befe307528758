/** Saves and reads a plan. Only its shape is checked, since it is compared with a fresh plan before anything runs. */
import { resolve } from 'node:path';
import { IchorError, messageOf } from '../base/errors.ts';
import { refuseNewerFormat } from '../base/format-version.ts';
import { NOTHING_CHANGED } from '../base/no-change.ts';
import { isRecord } from '../base/record.ts';
import { readTextFile } from '../base/text-file.ts';
import type { Plan } from '../lifecycle/core/index.ts';
import { VERSION } from './version.ts';

/** The content of a plan's file. It names the release, since each release plans and digests in its own way. */
export function savedPlan(plan: Plan): Plan & { readonly ichor: string } {
  return { ...plan, ichor: VERSION };
}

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
  if (!isPlan(value)) return refuse('expected {"v": 1, "cluster": …, "specDigest": …, "steps": […]}');

  refuseOtherRelease(value.ichor, file);
  return value;
}

function refuseOtherRelease(release: unknown, file: string): void {
  if (release === VERSION) return;

  const author = typeof release === 'string' ? `Ichor ${release}` : 'an earlier release of Ichor';
  throw new IchorError('world-moved', `${file} was saved by ${author}, and this is Ichor ${VERSION}`, {
    hint: `${NOTHING_CHANGED} Plan again with \`ichor plan --out FILE\`, and review the new plan.`,
  });
}

function isPlan(value: unknown): value is Plan & { readonly ichor?: unknown } {
  return (
    isRecord(value) &&
    value['v'] === 1 &&
    typeof value['cluster'] === 'string' &&
    typeof value['specDigest'] === 'string' &&
    Array.isArray(value['steps']) &&
    value['steps'].every((step) => isRecord(step) && typeof step['id'] === 'string' && Array.isArray(step['facts']))
  );
}
