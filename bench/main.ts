/** `npm run bench [-- NAME … --json]`: the timed claims, as ratios or differences measured in the same run. Exit code 1 when one fails. */
import { benchBackup } from './backup.ts';
import { benchBringUp } from './bring-up.ts';
import { benchDeadNode } from './dead-node.ts';
import { benchNetboot } from './netboot.ts';
import { whyNoPlace } from './netboot/place.ts';
import { benchRender, benchSmall, benchTalhelper } from './render.ts';
import { benchRepository } from './repository.ts';
import { benchRunning } from './running.ts';
import { benchTalos } from './talos.ts';
import { benchWatch } from './watch.ts';
import { keepsLimit, type BenchResult } from './measure.ts';
import { benchTalosBringUp } from './talos-bring-up.ts';
import { benchBinary } from './binary.ts';
import { benchTalosDaily } from './talos-daily.ts';
import { benchTalosUpgrade } from './talos-upgrade.ts';
import { benchVolumeMemory } from './volume-memory.ts';
import { benchVolumeRestore } from './volume-restore.ts';
import { benchHistory } from './history.ts';
import { benchPatches } from './patches.ts';
import { benchTalosEdits } from './talos-edits.ts';
import { benchLiveEdit } from './live-edit.ts';
import { benchWatchCost } from './watch-cost.ts';
import { benchDaily } from './daily.ts';
import { benchGrowth } from './growth.ts';
import { benchVolumeStatus } from './volume-status.ts';

const BENCHES: Readonly<Record<string, () => Promise<readonly BenchResult[]>>> = {
  small: benchSmall,
  binary: benchBinary,
  render: benchRender,
  talhelper: benchTalhelper,
  patches: benchPatches,
  'bring-up': benchBringUp,
  running: benchRunning,
  daily: benchDaily,
  'live-edit': benchLiveEdit,
  growth: benchGrowth,
  repository: benchRepository,
  history: benchHistory,
  netboot: benchNetboot,
  backup: benchBackup,
  watch: benchWatch,
  'watch-cost': benchWatchCost,
  talos: benchTalos,
  'talos-bring-up': benchTalosBringUp,
  'talos-daily': benchTalosDaily,
  'talos-edits': benchTalosEdits,
  'dead-node': benchDeadNode,
  'talos-upgrade': benchTalosUpgrade,
  'talos-volumes': benchVolumeRestore,
  'volume-memory': benchVolumeMemory,
  'volume-status': benchVolumeStatus,
};

const names = process.argv.slice(2).filter((word) => !word.startsWith('--'));
const results: BenchResult[] = [];
for (const [name, run] of Object.entries(BENCHES)) {
  if (names.length > 0 && !names.includes(name)) continue;

  const why = names.length === 0 ? whyNotUnasked(name) : undefined;
  if (why !== undefined) {
    process.stderr.write(`${name}: not measured: ${why}\n`);
    continue;
  }

  process.stderr.write(`${name} …\n`);
  results.push(...(await run()));
}
if (process.argv.includes('--json')) {
  process.stdout.write(
    `${JSON.stringify({ v: 1, results: results.map((result) => ({ ...result, ok: keepsLimit(result) })) }, null, 2)}\n`,
  );
} else {
  for (const result of results) {
    const limit =
      result.limit === undefined
        ? ''
        : result.limit.atMost === undefined
          ? ` (at least ${result.limit.atLeast})`
          : ` (at most ${result.limit.atMost})`;
    process.stdout.write(
      `${keepsLimit(result) ? 'ok  ' : 'FAIL'} ${result.name}: ${result.value.toFixed(result.unit === 'ratio' ? 2 : 1)} ${result.unit}${limit}; ${result.detail}\n`,
    );
  }
}
process.exitCode = results.every(keepsLimit) ? 0 : 1;

function whyNotUnasked(name: string): string | undefined {
  if (name.startsWith('talos') || name === 'dead-node')
    return `it starts real Talos nodes, which only \`npm run bench -- ${name}\` does`;
  return name === 'netboot' ? whyNoPlace() : undefined;
}
