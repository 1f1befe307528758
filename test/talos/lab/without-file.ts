/** Asks the doctor as somebody who has only a talosconfig. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Cause } from '../../../src/health/diagnose.ts';
import { faultsIn } from './advice.ts';
import type { Lab } from './lab.ts';

export const TALOSCONFIG = 'only-talosconfig';

/** Has the control planes as endpoints, like one that is set up with `talosctl config endpoint`. */
export async function writeTalosconfig(lab: Lab): Promise<void> {
  if (existsSync(join(lab.folder, TALOSCONFIG))) lab.removeFiles(TALOSCONFIG);
  await lab.ichor(`talosconfig --to ${TALOSCONFIG}`);
}

export async function askWithoutFile(lab: Lab, report = 'without-file.json'): Promise<readonly Cause[]> {
  const { code, text } = await lab.start(`doctor --talosconfig ${TALOSCONFIG} --report ${report}`).ended;
  expect([0, 3], text).toContain(code);
  return faultsIn(lab.readFile(report));
}

/** Only a file knows of a machine without a config, and only the lab's file names a probe image that the lab's registry has. */
const ONLY_WITH_FILE: ReadonlySet<string> = new Set(['in-maintenance', 'pod-traffic-fails']);

/** The first cause must be the one that the doctor has just named with the file. The fault may still be unfolding, so it gets three tries. */
export async function expectSameCause(lab: Lab, withFile: Cause | undefined, name: string): Promise<void> {
  if (ONLY_WITH_FILE.has(withFile?.rule ?? '')) return;

  await writeTalosconfig(lab);
  let first: Cause | undefined;

  for (let tries = 0; tries < 3; tries += 1) {
    [first] = await askWithoutFile(lab, `without-file-${name}.json`);
    if (first?.rule === withFile?.rule) break;
    await lab.wait(5_000);
  }

  expect.soft(first?.rule, `${name}, with a talosconfig alone: ${first?.summary}`).toBe(withFile?.rule);
}
