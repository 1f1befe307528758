/** The cgroups that hold a cluster's processes. They are also how its processes are found and ended: never by name. */
import { existsSync, mkdirSync, readFileSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';

const CONTROLLERS = ['cpu', 'cpuacct', 'cpuset', 'memory', 'devices', 'freezer', 'blkio', 'pids'];
const ROOT = '/sys/fs/cgroup';

/** The cgroup2 hierarchy beside those of v1. It has no controller, but BPF programs attach to its groups. */
export const UNIFIED = 'unified';

/** One group in every hierarchy: its folder, by the hierarchy's controllers (`cpu,cpuacct`). */
export type Cgroup = Readonly<Record<string, string>>;

/** The group of this process. Throws where the controllers are not those of cgroup v1. */
export function ownCgroup(): Cgroup {
  const lines = readFileSync('/proc/self/cgroup', 'utf8').trim().split('\n');
  const found = lines.flatMap((line): readonly [string, string][] => {
    const [, listed = '', path = ''] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    const controllers = listed || UNIFIED;
    const folder = join(ROOT, controllers, path);
    const isWanted = controllers.split(',').some((name) => name === UNIFIED || CONTROLLERS.includes(name));

    return isWanted && existsSync(join(folder, 'cgroup.procs')) ? [[controllers, folder]] : [];
  });
  const missing = CONTROLLERS.filter((name) => !found.some(([controllers]) => controllers.split(',').includes(name)));
  if (missing.length === 0) return Object.fromEntries(found);

  throw new Error(
    `the real cluster needs cgroup v1, and this computer has no v1 hierarchy for ${missing.join(', ')}. It cannot run on cgroup v2: ` +
      'use a virtual machine that boots with systemd.unified_cgroup_hierarchy=0',
  );
}

export function below(parent: Cgroup, name: string): Cgroup {
  return Object.fromEntries(Object.entries(parent).map(([controllers, folder]) => [controllers, join(folder, name)]));
}

export function childrenOf(group: Cgroup): readonly string[] {
  return subfolders(folderOf(group, 'pids'));
}

/** `settings`: by file name, such as `cpu.shares`. */
export function createCgroup(group: Cgroup, settings: Readonly<Record<string, string>> = {}): void {
  for (const folder of Object.values(group)) mkdirSync(folder, { recursive: true });
  // A new cpuset has no processors and takes no process.
  const cpuset = folderOf(group, 'cpuset');
  for (const file of ['cpuset.cpus', 'cpuset.mems'])
    writeFileSync(join(cpuset, file), readFileSync(join(cpuset, '..', file)));
  writeFileSync(join(cpuset, 'cgroup.clone_children'), '1');
  for (const [file, value] of Object.entries(settings))
    writeFileSync(join(folderOf(group, file.split('.')[0] ?? ''), file), value);
}

/** Put before a command, this starts it in the group. */
export function entering(group: Cgroup): readonly string[] {
  const script = 'while [ "$1" != -- ]; do echo $$ > "$1/cgroup.procs" || exit; shift; done; shift; exec "$@"';
  return ['sh', '-c', script, 'sh', ...Object.values(group), '--'];
}

export function processesIn(group: Cgroup): readonly number[] {
  return tree(folderOf(group, 'pids')).flatMap((folder) =>
    readIfThere(join(folder, 'cgroup.procs')).split('\n').filter(Boolean).map(Number),
  );
}

/** PID 1 of the outermost PID namespace in the group. */
export function initOf(group: Cgroup): number | undefined {
  return processesIn(group)
    .map((pid) => ({ pid, ids: /^NSpid:\t(.*)$/m.exec(readIfThere(`/proc/${pid}/status`))?.[1]?.split('\t') ?? [] }))
    .filter(({ ids }) => ids.at(-1) === '1')
    .sort((left, right) => left.ids.length - right.ids.length)[0]?.pid;
}

/** Kills what runs in the group, and removes it. It may be gone already, or be removed by another process at the same time. */
export async function removeCgroup(group: Cgroup): Promise<void> {
  const deadline = Date.now() + 60_000;
  for (;;) {
    // The init first: it takes its namespace with it at one moment, as a power cut does.
    for (const pid of [initOf(group) ?? [], processesIn(group)].flat()) signal(pid, 'SIGKILL');
    // A frozen process does not die.
    for (const folder of tree(folderOf(group, 'freezer')))
      attempt(() => writeFileSync(join(folder, 'freezer.state'), 'THAWED'));
    for (const folder of Object.values(group).flatMap(tree).toReversed()) attempt(() => rmdirSync(folder));
    const left = Object.values(group).filter((folder) => existsSync(folder));
    if (left.length === 0) return;
    if (Date.now() > deadline) throw new Error(`cannot remove ${left.join(', ')}: processes in it do not end`);

    await wait(50);
  }
}

/** The process may have ended. */
export function signal(pid: number, name: NodeJS.Signals): void {
  attempt(() => process.kill(pid, name));
}

function folderOf(group: Cgroup, controller: string): string {
  const found = Object.entries(group).find(([controllers]) => controllers.split(',').includes(controller));
  if (found === undefined) throw new Error(`no cgroup hierarchy has ${controller}`);
  return found[1];
}

/** Parents before their children. */
function tree(folder: string): readonly string[] {
  return existsSync(folder) ? [folder, ...subfolders(folder).flatMap((name) => tree(join(folder, name)))] : [];
}

function subfolders(folder: string): readonly string[] {
  const entries = attempt(() => readdirSync(folder, { withFileTypes: true })) ?? [];
  return entries.filter((entry) => entry.isDirectory()).map((entry) => entry.name);
}

function readIfThere(file: string): string {
  return attempt(() => readFileSync(file, 'utf8')) ?? '';
}

/** Processes and groups come and go while they are looked at. */
function attempt<T>(task: () => T): T | undefined {
  try {
    return task();
  } catch (reason) {
    const code = reason instanceof Error && 'code' in reason ? String(reason.code) : '';
    if (['ENOENT', 'ESRCH', 'ENODEV', 'EBUSY'].includes(code)) return undefined;
    throw reason;
  }
}
