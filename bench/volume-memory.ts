/** restic's peak memory for a volume of 500,000 files, with the settings of the feature's job, against that job's limit. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { JOB_MEMORY } from '../src/catalog/features/volume-backup.ts';
import { buildReal } from '../test/support/real.ts';
import type { BenchResult } from './measure.ts';

const FOLDERS = 500;
const FILES_PER_FOLDER = 1_000;

export async function benchVolumeMemory(): Promise<readonly BenchResult[]> {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-bench-'));

  try {
    for (let index = 0; index < FOLDERS; index += 1) {
      mkdirSync(join(folder, 'data', String(index)), { recursive: true });
      for (let file = 0; file < FILES_PER_FOLDER; file += 1)
        writeFileSync(join(folder, 'data', String(index), `file-${file}`), `${index} ${file}`);
    }

    const results: BenchResult[] = [];
    await peakMiB(folder, 'init');

    for (const words of [
      'backup data',
      'backup data',
      'forget --keep-last 1 --prune',
      'restore latest --verify --target out',
    ]) {
      const value = await peakMiB(folder, words);
      results.push({
        name: `restic ${words}`,
        value,
        unit: 'MiB',
        limit: { atMost: JOB_MEMORY.limitMiB },
        detail: '500,000 files',
      });
    }

    return results;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function peakMiB(cwd: string, words: string): Promise<number> {
  const env = {
    ...JOB_MEMORY.variables,
    RESTIC_REPOSITORY: 'repository',
    RESTIC_PASSWORD: 'bench',
    RESTIC_CACHE_DIR: 'cache',
  };
  const restic = spawn(await buildReal('restic'), words.split(' '), { cwd, env, stdio: 'ignore' });

  let peakKiB = 0;
  const sampling = setInterval(() => {
    const status = readFileSync(`/proc/${restic.pid}/status`, 'utf8');
    peakKiB = Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1] ?? peakKiB);
  }, 50);
  const [code] = await once(restic, 'exit').finally(() => clearInterval(sampling));
  if (code !== 0) throw new Error(`restic ${words} ended with ${code}`);

  return peakKiB / 1_024;
}
