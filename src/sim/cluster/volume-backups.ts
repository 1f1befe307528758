/**
 * The pods of the feature `volume-backup`. The simulator runs no script, so this does to a machine's files what each task does. One contract
 * suite holds it against the script with real restic.
 */

import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { groupBy } from '../../base/node-names.ts';
import { isExcludedClaim } from '../../catalog/features/volume-backup-options.ts';
import { HISTORY_MARK, HISTORY_MARKS } from '../../catalog/features/volume-backup-script.ts';
import { VOLUME_BACKUP } from '../../catalog/features/volume-backup.ts';
import { listAt, textAt, textMapAt, type Tree } from '../machine/tree.ts';
import { machineOf, updateMachine, type Turn } from '../machine/turn.ts';
import { volumeViews } from '../machine/volume-views.ts';
import { filesBelow, replaceFolder } from '../machine/written-files.ts';
import { seededHex } from '../seeded.ts';
import type { Simulation } from '../simulation.ts';
import type { ObjectPath } from './kinds.ts';
import { write } from './written-objects.ts';

/** A snapshot as restic stores it, with the content of its files by their paths within the folder. */
export interface SimulatedSnapshot {
  readonly id: string;
  readonly fields: {
    readonly time: string;
    readonly hostname: string;
    readonly paths: readonly string[];
    readonly tags: readonly string[];
  };
  readonly files: Files;
}

type Files = Readonly<Record<string, string>>;

/** The pod's environment. */
type Variables = Readonly<Record<string, string>>;

/** Runs the task of a pod that was just created, and stores its failure as the kubelet would. */
export function runVolumePod(simulation: Simulation, apiServer: string, path: ObjectPath, pod: Tree): void {
  const [container] = listAt(pod, 'spec', 'containers');
  const [, , , name, task = '', ...items] = listAt(container, 'command').map(String);
  const host = textMapAt(pod, 'spec', 'nodeSelector')['kubernetes.io/hostname'] ?? '';
  const node = simulation.view(apiServer).cluster?.kubernetes.nodes[host];
  if (pod['kind'] !== 'Pod' || name !== VOLUME_BACKUP.name || node?.isKubeletUp !== true) return;

  const entries = listAt(container, 'env').map((variable) => [textAt(variable, 'name'), textAt(variable, 'value')]);
  const fields = items.map((item) => item.split(':'));
  const message = simulation.act(node.machine, (turn) =>
    new VolumeTask(turn, Object.fromEntries(entries)).run(task, fields),
  );
  if (message === undefined) return;

  const status = { phase: 'Failed', containerStatuses: [{ state: { terminated: { exitCode: 1, message } } }] };
  const body = JSON.stringify({ status });
  simulation.act(apiServer, (turn) => write(turn, path, { how: 'merge', manager: 'kubelet', body }));
}

/** How much of an ISO time names each period of restic's retention. A week is counted apart. */
const PERIOD_LENGTHS: Readonly<Record<string, number>> = { hourly: 13, daily: 10, monthly: 7, yearly: 4 };

const READY = '.ichor/ready';
const KEPT_WITHIN_MS = 2 * 86_400_000;

class VolumeTask {
  readonly #turn: Turn;
  readonly #variables: Variables;
  readonly #volume: string;

  constructor(turn: Turn, variables: Variables) {
    this.#turn = turn;
    this.#variables = variables;
    this.#volume = variables['VOLUME'] ?? '';
  }

  /** Returns the reason if the task fails. */
  run(task: string, items: readonly (readonly string[])[]): string | undefined {
    const { storeFailure } = this.#turn.world;
    const isMounted = volumeViews(machineOf(this.#turn)).some(
      ({ phase, target }) => phase === 'ready' && target === this.#volume,
    );
    if (!isMounted) return `the volume at ${this.#volume} is not mounted`;
    if (storeFailure !== undefined && task !== 'swap' && task !== 'tidy') return `the store fails: ${storeFailure}`;

    if (task === 'nightly') this.#nightly();
    if (task === 'save') for (const [folder = '', occasion = ''] of items) this.#save(folder, occasion);
    if (task === 'fetch') for (const item of items) this.#fetch(item);
    if (task === 'tidy') this.#replace(READY, {});

    return task === 'swap' ? this.#swap(items) : undefined;
  }

  #nightly(): void {
    const patterns = (this.#variables['EXCLUDE'] ?? '').split(' ');
    const folders = new Set(Object.keys(this.#read('')).map((path) => path.replace(/\/.*/, '')));

    for (const folder of folders)
      if (/^pvc-.*_.*_/.test(folder) && !isExcludedClaim({ exclude: patterns }, claimOf(folder)))
        this.#saveHistory(folder, []);

    const marks = Object.entries(this.#read(HISTORY_MARKS)).filter(([folder]) => folders.has(folder));
    this.#replace(HISTORY_MARKS, Object.fromEntries(marks));
    if (!this.#variables['RETENTION']) return;

    const groups = groupBy(this.#turn.world.volumeSnapshots ?? [], ({ fields }) => fields.tags.join());
    const volumeSnapshots = [...groups.values()].flatMap((group) =>
      retained(group, this.#variables['RETENTION'] ?? ''),
    );
    this.#turn.world = { ...this.#turn.world, volumeSnapshots };
  }

  #save(folder: string, occasion: string): void {
    if (occasion === 'before-wipe') this.#saveHistory(folder, [occasion]);
    else if (this.#hasFiles(folder))
      this.#snapshot(folder, [`history=${this.#newId(folder)}`, `since=${this.#seconds}`, occasion]);
  }

  #saveHistory(folder: string, tags: readonly string[]): void {
    if (!this.#hasFiles(folder)) return;

    const [history = this.#newId(folder), since = this.#seconds, origin = 'new'] = this.#mark(folder);
    this.#add(HISTORY_MARKS, { [folder]: `${history} ${since} ${folder} ${origin}\n` });
    this.#replace(folder, withoutInnerMark(this.#read(folder)));

    this.#snapshot(folder, [`history=${history}`, `since=${since}`, ...(origin === 'new' ? ['fresh'] : []), ...tags]);
  }

  #snapshot(folder: string, tags: readonly string[]): void {
    const { world, now } = this.#turn;
    const { volumeSnapshots = [] } = world;
    const snapshot = {
      id: createHash('sha256').update(`${folder}/${now}/${tags.join()}/${volumeSnapshots.length}`).digest('hex'),
      fields: {
        time: new Date(now).toISOString(),
        hostname: this.#variables['NODE'] ?? '',
        paths: [`${this.#volume}/${folder}`],
        tags: [`pvc=${claimOf(folder)}`, ...tags],
      },
      files: this.#read(folder),
    };

    this.#turn.world = { ...world, volumeSnapshots: [...volumeSnapshots, snapshot] };
  }

  #fetch([folder = '', id, , history, origin]: readonly string[]): void {
    const { files } = this.#turn.world.volumeSnapshots?.find((snapshot) => snapshot.id === id) ?? {};
    const [present, former] = this.#mark(folder);
    const since = present === history ? former : this.#seconds;

    this.#replace(`${READY}/${folder}`, withoutInnerMark(files ?? {}));
    this.#add(`${READY}/marks`, { [folder]: `${history} ${since} ${folder} ${origin}\n` });
  }

  #swap(items: readonly (readonly string[])[]): string | undefined {
    for (const [folder = '', present] of items) {
      if (!this.#hasFiles(`${READY}/${folder}`)) return `${claimOf(folder)}: the restored files are gone`;
      if (present !== 'replace' && this.#hasFiles(folder)) return `${claimOf(folder)} has gained files since the plan`;
    }

    for (const [folder = ''] of items) {
      this.#replace(folder, this.#read(`${READY}/${folder}`));
      this.#add(HISTORY_MARKS, { [folder]: this.#read(`${READY}/marks`)[folder] ?? '' });
    }

    this.#replace(READY, {});

    return undefined;
  }

  /** The folder's history, its beginning and its origin. Empty without a mark. */
  #mark(folder: string): readonly string[] {
    const text = this.#read(HISTORY_MARKS)[folder] ?? this.#read(folder)[HISTORY_MARK]?.replace(/ new$/m, ' unknown');
    const [, history, since = '', marked, origin = ''] =
      /^([0-9a-f]{8}) (\d{1,12}) ([a-z0-9._-]+) (new|restored|unknown)$/m.exec(text ?? '') ?? [];

    return history === undefined ? [] : [history, marked === folder ? since : this.#seconds, origin];
  }

  #add(folder: string, files: Files): void {
    this.#replace(folder, { ...this.#read(folder), ...files });
  }

  #hasFiles(folder: string): boolean {
    return Object.keys(this.#read(folder)).some((name) => name !== HISTORY_MARK);
  }

  #read(folder: string): Files {
    return filesBelow(machineOf(this.#turn), posix.join(this.#volume, folder));
  }

  #replace(folder: string, files: Files): void {
    updateMachine(this.#turn, {
      writtenFiles: replaceFolder(machineOf(this.#turn), `${this.#volume}/${folder}`, files),
    });
  }

  #newId(folder: string): string {
    return seededHex(this.#turn.world.seed, `history/${folder}/${this.#turn.now}`, 4);
  }

  get #seconds(): string {
    return String(Math.floor(this.#turn.now / 1_000));
  }
}

function withoutInnerMark(files: Files): Files {
  return Object.fromEntries(Object.entries(files).filter(([name]) => name !== HISTORY_MARK));
}

function claimOf(folder: string): string {
  return folder.split('_').slice(1).join('/');
}

/** The snapshots of the two days up to the newest, and the newest of each of the last periods that the flags of `restic forget` name. */
function retained(group: readonly SimulatedSnapshot[], flags: string): readonly SimulatedSnapshot[] {
  const newestFirst = group.toSorted((one, other) => other.fields.time.localeCompare(one.fields.time));
  const latest = Date.parse(newestFirst[0]?.fields.time ?? '');
  const kept = new Set(newestFirst.filter(({ fields }) => latest - Date.parse(fields.time) < KEPT_WITHIN_MS));

  for (const [, period = '', count] of flags.matchAll(/--keep-(\w+) (\d+)/g)) {
    const periods = groupBy(newestFirst, ({ fields: { time } }) =>
      period === 'weekly' ? weekOf(time) : time.slice(0, PERIOD_LENGTHS[period]),
    );
    for (const [newest] of [...periods.values()].slice(0, Number(count))) kept.add(newest);
  }

  return group.filter((snapshot) => kept.has(snapshot));
}

/** The epoch began on a Thursday, and restic's weeks begin on Monday. */
function weekOf(time: string): string {
  return String(Math.floor((Date.parse(time) / 86_400_000 + 3) / 7));
}
