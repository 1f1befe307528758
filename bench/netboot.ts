/**
 * The boot server as its users run it against nginx and matchbox: all in one network namespace of this computer, asked by the same
 * program, in turn. Needs root on Linux, and a quiet computer: one that others keep busy slows those most that need the processor most.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { median, type BenchResult } from './measure.ts';
import { AT, FEW, MANY, openPlace, type Place } from './netboot/place.ts';
import { processorSeconds } from './netboot/processor-time.ts';

const ROUNDS = 11;
const ROUND_MS = 600;
const LONGEST_WARM_UP_MS = 10_000;

export async function benchNetboot(): Promise<readonly BenchResult[]> {
  const place = await openPlace();
  try {
    const results = [await measureScripts(place), await measureImage(place)];
    await place.startAlone();
    return [...results, ...(await switchOn(place))];
  } finally {
    place.close();
  }
}

interface Goal {
  readonly name: string;
  /** The side that Ichor is compared with. */
  readonly other: string;
  readonly atLeast: number;
}

interface Figure {
  /** In the unit of the comparison, by the time that passed. */
  readonly rate: number;
  /** Microseconds of the server's processor time for each answer. */
  readonly processorUs: number;
}

type Sides = Readonly<Record<string, () => Promise<Figure>>>;

/** Each side in turn, round after round: what else this computer does slows all of them. The result is the median of the rounds' ratios. */
async function compare(sides: Sides, unit: string, { name, other, atLeast }: Goal): Promise<BenchResult> {
  const rounds: ReadonlyMap<string, Figure>[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const figures = new Map<string, Figure>();
    const order = Object.entries(sides);
    for (const [side, measure] of round % 2 === 0 ? order : order.toReversed()) figures.set(side, await measure());
    rounds.push(figures);
  }

  const rateIn = (round: ReadonlyMap<string, Figure>, side: string): number => round.get(side)?.rate ?? 0;
  const described = (side: string): string => {
    const processorUs = median(rounds.flatMap((round) => round.get(side)?.processorUs ?? []));
    const rate = median(rounds.map((round) => rateIn(round, side)));
    return `${side} ${rate.toPrecision(3)} (${processorUs.toPrecision(2)} µs of processor time each)`;
  };

  return {
    name,
    value: median(rounds.map((round) => rateIn(round, 'ichor') / rateIn(round, other))),
    unit: 'ratio',
    limit: { atLeast },
    detail: `${described('ichor')}, ${described(other)} ${unit}`,
  };
}

async function measureScripts(place: Place): Promise<BenchResult> {
  const path = '/ipxe?mac={mac}&uuid=4c4c4544-0042-3510-8052-b4c04f500001&serial=S1';
  const ask = (server: Server) => async (): Promise<Figure> => {
    const { answers, seconds, processorUs } = await load(place, server, [path, 16, FEW]);
    return { rate: answers / seconds, processorUs };
  };

  // Until each machine has asked: its first request also writes its script, a line of output and its timeline.
  await warmUp(place, 'ichor', [path, 16, FEW], 200_000);
  const name = `iPXE scripts against matchbox, ${FEW} machines`;

  return compare({ ichor: ask('ichor'), matchbox: ask('matchbox') }, 'a second', {
    name,
    other: 'matchbox',
    atLeast: 12,
  });
}

async function measureImage(place: Place): Promise<BenchResult> {
  const fetch = (server: Server, path: string) => async (): Promise<Figure> => {
    const { bytes, seconds, processorUs } = await load(place, server, [path, 1, 1]);
    return { rate: bytes / seconds / 1e6, processorUs };
  };
  await warmUp(place, 'ichor', [place.image, 1, 1], 100);
  const sides = { ichor: fetch('ichor', place.image), nginx: fetch('nginx', '/image') };
  const name = 'an image of 100 MiB against nginx with sendfile';

  return compare(sides, 'MB/s', { name, other: 'nginx', atLeast: 0.4 });
}

type Server = keyof typeof AT;

interface Loaded {
  readonly answers: number;
  readonly bytes: number;
  readonly seconds: number;
  readonly processorUs: number;
}

type Asked = readonly [path: string, connections: number, machines: number];

async function load(
  place: Place,
  server: Server,
  [path, connections, machines]: Asked,
  ms = ROUND_MS,
): Promise<Loaded> {
  const words = [place.load, AT[server], path, String(connections), String(ms), String(machines)];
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
  const words = [process.execPath, 'tools/run.js', 'bench/netboot/power-on.ts', '10.0.4.2', String(MANY)];
  const { times, problems }: { readonly times: readonly number[]; readonly problems: readonly string[] } = JSON.parse(
    await inPlace(place, words),
  );
  const sorted = times.toSorted((one, other) => one - other);
  const at = (part: number): number => (sorted[Math.ceil(sorted.length * part) - 1] ?? Number.NaN) / 1_000;
  const memory =
    Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${place.pids.get('alone')}/status`, 'utf8'))?.[1]) / 1_024;
  const name = `${MANY} machines switched on at once`;
  const problem = problems.length === 0 ? '' : `; ${problems.length} were not: ${[...new Set(problems)].join('; ')}`;

  return [
    {
      name: `${name}: those that were served`,
      value: (100 * times.length) / MANY,
      unit: 'percent',
      detail: `they had their kernel after ${at(0.5).toFixed(1)} s, 99 % of them after ${at(0.99).toFixed(1)} s${problem}`,
    },
    {
      name: `${name}: memory of the boot server`,
      value: memory,
      unit: 'MiB',
      detail: 'at its peak',
    },
  ];
}
