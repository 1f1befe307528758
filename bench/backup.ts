/** The peak memory of `ichor backup` and `ichor backup verify`, for a database of 2 GiB against one of 20 MB. A simulated node sends it over TLS. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { wallClock } from '../src/base/system.ts';
import { generateIdentity } from '../src/secrets/age.ts';
import { renderBundle } from '../src/secrets/bundle.ts';
import { createSimulation } from '../src/sim/simulation.ts';
import { openSockets } from '../src/sim/transports/sockets.ts';
import { largeSnapshot } from '../test/support/large-database.ts';
import { benchEnvironment, type BenchResult } from './measure.ts';
import { bringUpSimulated, specOf } from './simulated-cluster.ts';

const SMALL = 20e6;
const LARGE = 2 * 2 ** 30;
const NOTE_PEAK =
  "process.on('exit', () => require('node:fs').writeFileSync('peak', `${process.resourceUsage().maxRSS}`));";

interface Peak {
  readonly mebibytes: number;
  readonly seconds: number;
  readonly stdout: string;
}

export async function benchBackup(): Promise<readonly BenchResult[]> {
  const { bundle, state } = await bringUpSimulated(specOf(3));
  const { identity, recipient } = await generateIdentity();
  const folder = mkdtempSync(join(tmpdir(), 'ichor-bench-'));
  writeFileSync(join(folder, 'cluster.yaml'), `${specOf(3)}\nbackup: { recipients: [${recipient}] }\n`);
  writeFileSync(join(folder, 'secrets.yaml'), renderBundle(bundle), { mode: 0o600 });
  writeFileSync(join(folder, 'peak.cjs'), NOTE_PEAK);
  let sizeBytes = SMALL;
  const etcdSnapshot = (): Iterable<Uint8Array> => largeSnapshot(sizeBytes, bundle);
  const simulation = createSimulation({
    clock: wallClock,
    seed: state.seed,
    machines: [],
    state,
    etcdSnapshot,
  });
  const sockets = openSockets({ simulation, speed: 1, worldFile: join(folder, 'world.json') });
  const both = async (): Promise<readonly [Peak, Peak]> => {
    const taken = await peakOf(folder, identity, 'backup --to backups --world world.json --output json');
    return [taken, await peakOf(folder, identity, `backup verify ${JSON.parse(taken.stdout).location}`)];
  };

  try {
    await sockets.settled();
    const small = await both();
    sizeBytes = LARGE;
    const large = await both();
    return [resultOf('ichor backup', small[0], large[0]), resultOf('ichor backup verify', small[1], large[1])];
  } finally {
    simulation.close();
    await sockets.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function peakOf(cwd: string, identity: string, words: string): Promise<Peak> {
  const start = performance.now();
  const args = ['--require', './peak.cjs', resolve('bin/ichor.js'), ...words.split(' ')];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd,
    env: { ...benchEnvironment(), SOPS_AGE_KEY: identity },
  });
  const mebibytes = Number(readFileSync(join(cwd, 'peak'), 'utf8')) / 1024;

  return { mebibytes, seconds: (performance.now() - start) / 1000, stdout };
}

function resultOf(command: string, small: Peak, large: Peak): BenchResult {
  return {
    name: `peak memory of ${command}, 2 GiB against 20 MB`,
    value: large.mebibytes / small.mebibytes,
    unit: 'ratio',
    limit: { atMost: 1.5 },
    detail: `${large.mebibytes.toFixed(0)} and ${small.mebibytes.toFixed(0)} MiB; 2 GiB took ${large.seconds.toFixed(0)} s`,
  };
}
