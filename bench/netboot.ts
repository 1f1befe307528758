/**
 * The boot server as its users run it against nginx, matchbox, dnsmasq and tftpd-hpa: all in one network namespace of this computer, asked by the same
 * program, in turn. Needs root on Linux, and a quiet computer: one that others keep busy slows those most that need the processor most.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { median, type BenchResult } from './measure.ts';
import { AT, BOOT_FILE, FEW, MANY, openPlace, type Place } from './netboot/place.ts';
import { processorSeconds } from './netboot/processor-time.ts';

const ROUNDS = 11;
const ROUND_MS = 600;
const MACHINES = 1_000;
const LONGEST_WARM_UP_MS = 10_000;

export async function benchNetboot(): Promise<readonly BenchResult[]> {
  const place = await openPlace();
  try {
    const results = [...(await measureScripts(place)), ...(await measureImage(place))];
    for (const clients of [1, 64]) results.push(...(await measureTftp(place, clients)));
    await place.startAlone();
    return [...results, ...(await switchOn(place))];
  } finally {
    place.close();
  }
}

interface Goal {
  readonly name: string;
  readonly one: string;
  /** Of several the fastest counts. */
  readonly others: readonly string[];
  readonly atLeast: number;
}

interface Figure {
  /** In the unit of the comparison, by the time that passed. */
  readonly rate: number;
  /** Microseconds of the server's processor time for each answer; undefined where its processes leave no trace of it. */
  readonly processorUs?: number;
}

type Sides = Readonly<Record<string, () => Promise<Figure>>>;

/** Each side in turn, round after round: what else this computer does slows all of them. The goals are medians of the rounds' ratios. */
async function compare(sides: Sides, unit: string, goals: readonly Goal[]): Promise<readonly BenchResult[]> {
  const rounds: ReadonlyMap<string, Figure>[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const figures = new Map<string, Figure>();
    const order = Object.entries(sides);
    for (const [name, measure] of round % 2 === 0 ? order : order.toReversed()) figures.set(name, await measure());
    rounds.push(figures);
  }
  const rateIn = (round: ReadonlyMap<string, Figure>, name: string): number => round.get(name)?.rate ?? 0;
  const described = (name: string): string => {
    const times = rounds.flatMap((round) => round.get(name)?.processorUs ?? []);
    const processor = times.length === 0 ? '' : ` (${median(times).toPrecision(2)} µs of processor time each)`;
    return `${name} ${median(rounds.map((round) => rateIn(round, name))).toPrecision(3)}${processor}`;
  };
  return goals.map(({ name, one, others, atLeast }) => ({
    name,
    value: median(rounds.map((round) => rateIn(round, one) / Math.max(...others.map((other) => rateIn(round, other))))),
    unit: 'ratio',
    limit: { atLeast },
    detail: `${[one, ...others].map(described).join(', ')} ${unit}`,
  }));
}

async function measureScripts(place: Place): Promise<readonly BenchResult[]> {
  const path = '/ipxe?mac={mac}&uuid=4c4c4544-0042-3510-8052-b4c04f500001&serial=S1';
  const ask = (server: Server, asked: string, machines: number) => async (): Promise<Figure> => {
    const { answers, seconds, processorUs } = await load(place, server, ['http', asked, 16, machines]);
    return { rate: answers / seconds, processorUs };
  };
  // Until each machine has asked on both sides: its first question also writes its script, a line of output and its timeline.
  await warmUp(place, 'few', ['http', path, 16, FEW], 200_000);
  await warmUp(place, 'many', ['http', path, 16, MANY], 200_000);
  const [few, many] = [`with ${FEW} machines`, `with ${MANY} machines`];
  const sides = {
    [few]: ask('few', path, FEW),
    [many]: ask('many', path, MANY),
    matchbox: ask('matchbox', path, FEW),
    nginx: ask('nginx', '/script', 1),
  };
  return compare(sides, 'a second', [
    { name: `iPXE scripts against matchbox, ${FEW} groups`, one: few, others: ['matchbox'], atLeast: 20 },
    { name: `iPXE scripts ${many} against ${FEW}`, one: many, others: [few], atLeast: 0.8 },
    { name: 'iPXE scripts against a fixed text of nginx', one: many, others: ['nginx'], atLeast: 0.35 },
  ]);
}

async function measureImage(place: Place): Promise<readonly BenchResult[]> {
  const fetch = (server: Server, path: string) => async (): Promise<Figure> => {
    const { bytes, seconds, processorUs } = await load(place, server, ['http', path, 1, 1]);
    return { rate: bytes / seconds / 1e6, processorUs };
  };
  await warmUp(place, 'few', ['http', place.image, 1, 1], 100);
  const sides = { ichor: fetch('few', place.image), nginx: fetch('nginx', '/image') };
  const name = 'an image of 100 MiB against nginx with sendfile';
  return compare(sides, 'MB/s', [{ name, one: 'ichor', others: ['nginx'], atLeast: 0.8 }]);
}

async function measureTftp(place: Place, clients: number): Promise<readonly BenchResult[]> {
  const fetch = (server: Server, window: number) => async (): Promise<Figure> => {
    const { bytes, seconds, processorUs } = await load(place, server, ['tftp', BOOT_FILE, clients, window]);
    const rate = bytes / seconds / 1e6;
    // Each transfer is a process of its own, which has ended by now.
    return server === 'tftpd' ? { rate } : { rate, processorUs };
  };
  await warmUp(place, 'many', ['tftp', BOOT_FILE, clients, 1], 100);
  const sides = {
    'windows of 4': fetch('many', 4),
    'lock-step': fetch('many', 1),
    // Neither knows windows.
    dnsmasq: fetch('dnsmasq', 1),
    'tftpd-hpa': fetch('tftpd', 1),
  };
  const others = ['dnsmasq', 'tftpd-hpa'];
  const title = `TFTP to ${clients} ${clients === 1 ? 'client' : 'clients'}`;
  return compare(sides, 'MB/s', [
    { name: `${title} in windows of 4 against the faster of two others`, one: 'windows of 4', others, atLeast: 1 },
    { name: `${title} in lock-step against the faster of two others`, one: 'lock-step', others, atLeast: 0.6 },
  ]);
}

type Server = keyof typeof AT;

interface Loaded {
  readonly answers: number;
  readonly bytes: number;
  readonly seconds: number;
  readonly processorUs: number;
}

/** The last is how many machines ask, or in windows of how many blocks. */
type Asked = readonly [protocol: 'http' | 'tftp', path: string, clients: number, machinesOrWindow: number];

async function load(
  place: Place,
  server: Server,
  [protocol, path, clients, last]: Asked,
  ms = ROUND_MS,
): Promise<Loaded> {
  const at = protocol === 'tftp' && server === 'many' ? AT.many.replace('8080', '69') : AT[server];
  const words = [place.load, protocol, at, path, String(clients), String(ms), String(last)];
  const pid = place.pids.get(server) ?? 0;
  const before = processorSeconds(pid);
  const loaded: Omit<Loaded, 'processorUs'> = JSON.parse(await inPlace(place, words));
  return { ...loaded, processorUs: ((processorSeconds(pid) - before) * 1e6) / loaded.answers };
}

/** Node.js compiles what is called often while it runs: the first thousands of answers take many times as long as those after them. */
async function warmUp(place: Place, server: Server, asked: Asked, answers: number): Promise<void> {
  const until = performance.now() + LONGEST_WARM_UP_MS;
  for (let given = 0; given < answers && performance.now() < until;)
    given += (await load(place, server, asked, 500)).answers;
}

async function inPlace({ lan }: Place, words: readonly string[]): Promise<string> {
  const [program = '', ...args] = [...lan.bootServer, ...words];
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  let said = '';
  child.stdout.on('data', (piece: Buffer) => (said += piece.toString()));
  const [code] = await once(child, 'close');
  if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}`);
  return said;
}

/** From DHCP to the kernel. */
async function switchOn(place: Place): Promise<readonly BenchResult[]> {
  const words = [process.execPath, 'tools/run.js', 'bench/netboot/power-on.ts', '10.0.4.2', String(MACHINES)];
  const { times, problems }: { readonly times: readonly number[]; readonly problems: readonly string[] } = JSON.parse(
    await inPlace(place, words),
  );
  const sorted = times.toSorted((one, other) => one - other);
  const at = (part: number): number => (sorted[Math.ceil(sorted.length * part) - 1] ?? Number.NaN) / 1_000;
  const memory =
    Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${place.pids.get('alone')}/status`, 'utf8'))?.[1]) / 1_024;
  const name = `${MACHINES} machines switched on at once`;
  const problem = problems.length === 0 ? '' : `; ${problems.length} were not: ${[...new Set(problems)].join('; ')}`;
  return [
    {
      name: `${name}: those that were served`,
      value: (100 * times.length) / MACHINES,
      unit: 'percent',
      limit: { atLeast: 100 },
      detail: `they had their kernel after ${at(0.5).toFixed(1)} s, 99 % of them after ${at(0.99).toFixed(1)} s${problem}`,
    },
    {
      name: `${name}: memory of the boot server`,
      value: memory,
      unit: 'MiB',
      detail: `with ${MANY} machines in its file`,
    },
  ];
}
