/** The main screens on terminals of 80 and 120 columns, and in colour, against test/golden/screens/. `-u` rewrites these files; read them before you commit. */
import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import { createColours } from '../../../src/cli/terminal/colours.ts';
import { once } from '../../../src/base/once.ts';
import { renderBoard } from '../../../src/cli/terminal/board.ts';
import type { PlanScreen } from '../../../src/cli/terminal/plan-screen.ts';
import { renderPlan } from '../../../src/cli/terminal/plan.ts';
import { advance, EMPTY_PROGRESS, type Progress } from '../../../src/app/views/progress.ts';
import { renderEnding } from '../../../src/cli/terminal/run-ending.ts';
import { createRunView } from '../../../src/cli/terminal/run-view.ts';
import { renderStatus } from '../../../src/cli/terminal/status.ts';
import { wrapText } from '../../../src/cli/terminal/wrap.ts';
import { sleep } from '../../../src/base/system.ts';
import type { RunEvent } from '../../../src/lifecycle/core/engine/event.ts';
import { createVirtualClock } from '../../../src/sim/virtual-clock.ts';
import { runInProcess, silentContext } from '../../support/cli-in-process.ts';
import { edited } from '../../support/edited-cluster.ts';
import { operationOf, operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';
import { homeCluster } from '../../support/home-cluster.ts';
import { saveWorld } from '../../support/saved-world.ts';
import type { Plan } from '../../../src/lifecycle/core/plan/plan.ts';
import { kindOf } from '../../../src/lifecycle/core/step/step-kind.ts';
import type { Step } from '../../../src/lifecycle/core/step/step.ts';
import { withoutPrecautions } from '../../../src/lifecycle/core/plan/plan.ts';
import { diagnose } from '../../../src/health/diagnose.ts';
import { facts, type Change } from '../../support/doctor-evidence.ts';

type Colours = PlanScreen['colours'];

const PLAIN = createColours(false);
const { signal } = new AbortController();

const FILE = homeCluster({ workers: 2 })
  .replace('vip: 10.0.4.100', 'vip: 10.0.4.100, cni: cilium')
  .replace('scheduling: true', 'patches: [{ machine: { sysctls: { vm.max_map_count: "65530" } } }]');

/** Returns the lines at 80 columns. */
async function expectScreen(
  name: string,
  render: (columns: number, colours: Colours) => string,
): Promise<readonly string[]> {
  const shown = (columns: number, colours = PLAIN) =>
    render(columns, colours).replaceAll(/\b[0-9a-f]{16}\b/g, 'MEMBER');

  for (const columns of [80, 120]) {
    const text = shown(columns);
    expect(text.split('\n').filter((line) => line.length > columns)).toEqual([]);
    await expect(`${text}\n`).toMatchFileSnapshot(`../../golden/screens/${name}.${columns}.txt`);
  }

  const coloured = shown(100, createColours(true));
  expect(stripVTControlCharacters(coloured)).toBe(shown(100));
  await expect(`${coloured.replaceAll('\u001B', '␛')}\n`).toMatchFileSnapshot(
    `../../golden/screens/${name}.colour.txt`,
  );

  return render(80, PLAIN).split('\n');
}

async function expectPlan(name: string, world: OperatorWorld, more: Partial<PlanScreen> = {}) {
  const made = more.plan === undefined ? await world.plan() : undefined;
  const scene = { ...made, ...more } as PlanScreen;
  return expectScreen(name, (columns, colours) => renderPlan({ ...scene, cluster: world.cluster, colours, columns }));
}

async function booted(text: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const world = await operatorWorld({ text }, options);
  await wait(world, 3);
  return world;
}

function wait({ clock }: OperatorWorld, minutes: number): Promise<void> {
  return clock.run(sleep(clock, minutes * 60_000, signal));
}

const created = once(async () => {
  const world = await booted(FILE);
  const result = await world.apply();
  expect(result).toMatchObject({ exit: 0 });
  return { events: world.events, result, saved: saveWorld(world) };
});

const running = (text = FILE, options: WorldOptions = {}): Promise<OperatorWorld> =>
  edited(text, options, async () => (await created()).saved);

const played = (events: readonly RunEvent[]): Progress => events.reduce(advance, EMPTY_PROGRESS);

describe('the plan', () => {
  test('Five new nodes fit one screen, with the data that will be erased', async () => {
    const world = await booted(FILE, {
      machine: (machine) =>
        machine.name === 'w-1'
          ? { ...machine, disks: machine.disks.map((disk) => ({ ...disk, holds: { kind: 'windows' } })) }
          : machine,
    });

    expect((await expectPlan('plan-create', world)).length).toBeLessThanOrEqual(22);
  });

  test('A --confirm flag that does not fit beside its list follows it', async () => {
    const world = await booted(FILE, {
      machine(machine) {
        const kind = machine.name.startsWith('cp') ? 'windows' : 'lvm';
        return { ...machine, disks: machine.disks.map((disk) => ({ ...disk, holds: { kind } })) };
      },
    });

    expect((await expectPlan('plan-used-disks', world)).join('\n')).toMatch(
      /files on .dev.sda\n +--confirm erase:cp-1/,
    );
  });

  test('A hundred nodes of three classes take at most 30 lines', async () => {
    const classes = { cp: 3, gpu: 17, worker: 80 };
    const nodes = Object.entries(classes)
      .flatMap(([name, count]) => Array.from({ length: count }, (_, index) => [name, `${name}-${index + 1}`]))
      .map(([kind, name], index) => {
        const place = `address: 10.0.4.${101 + index}, mac: "00:23:24:00:00:${String(index).padStart(2, '0')}"`;
        return `  ${name}: { class: ${kind}, role: ${kind === 'cp' ? 'controlplane' : 'worker'}, ${place} }`;
      });
    const text = `${FILE.slice(0, FILE.indexOf('nodes:'))}classes:
  cp: { platform: metal, install: { disk: { type: ssd } } }
  gpu: { platform: metal, hardware: [intel], install: { disk: { type: nvme } } }
  worker: { platform: metal, install: { disk: { type: ssd } } }
nodes:
${nodes.join('\n')}\n`;

    expect((await expectPlan('plan-hundred', await booted(text))).length).toBeLessThanOrEqual(30);
  });

  test('An upgrade names its settings, turns, outages, gates and what cannot be undone', async () => {
    const gates =
      'gates: { ceph: { http: "https://me:hunter2@ceph.example/health?token=hunter2", before: [ceph, osd, set, noout] } }\n';
    const world = await running(`${FILE.replace('v1.13.9', 'v1.14.1').replace('65530', '262144')}${gates}`);

    expect((await expectPlan('plan-upgrade', world)).join('\n')).not.toContain('hunter2');
    await expectPlan('plan-verbose', world, { isVerbose: true });
  });

  test('A new image names its extensions and kernel arguments', async () => {
    const image = 'image: { extensions: [iscsi-tools], kernelArgs: [mitigations=off] }';
    await expectPlan('plan-image', await running(FILE.replace('w-2: {', `w-2: { ${image},`)));
  });

  test('A Kubernetes upgrade is one line for each role', async () => {
    await expectPlan('plan-kubernetes', await running(FILE.replace('v1.36.3', 'v1.36.4')));
  });

  test('A changed Helm value is named, and a change that needs a reboot names its consent', async () => {
    const text = FILE.replace('cni: cilium', 'cni: { cilium: { values: { hubble: { enabled: false } } } }').replace(
      'machine: {',
      'machine: { env: { TOKEN: hunter2 },',
    );
    const world = await running(text);

    await expectPlan('plan-settings', world);
    expect((await world.plan()).plan.consents?.[0]?.loss).toBe('cp-1 reboots for machine.env.TOKEN');
  });

  test('A removal says what is erased, and that the node does not come back', async () => {
    const world = await running();
    const previewed = await world.using((opened) =>
      opened.preview(operationOf({ verb: 'remove', node: 'cp-3' }), signal),
    );

    await expectPlan('plan-remove', world, previewed);
  });

  test('A run shows the plan before it asks for a consent', async () => {
    const order: string[] = [];
    const world = await running(FILE.replace('machine: {', 'machine: { env: { A: b },'), {
      onPlan: () => void order.push('plan'),
      askConsent: async () => order.push('question') < 0,
    });

    expect(await world.apply()).toMatchObject({ exit: 2 });
    expect(order).toEqual(['plan', 'question']);
  });

  test('The refusal of a move names the reboots that other changes need, too', async () => {
    const text = FILE.replace('10.0.4.122', '10.0.4.132').replace(
      'w-2: {',
      'w-2: { patches: [{ machine: { env: { A: b } } }],',
    );

    expect((await (await running(text)).apply()).hint).toContain('`--confirm move:w-2,reboot:w-2`');
  });
});

/** The steps of a plan, one after another and 45 s each: the simulator's own times would change these files with every change of its pace. */
function eventsOf(plan: Plan, what = (step: Step): string => step.waitingFor): readonly RunEvent[] {
  const head = { v: 1, runId: 'r', seq: 0 } as const;
  const ofSteps = plan.steps.flatMap((step, index): readonly RunEvent[] => {
    const since = index * 45_000;
    const about = { ...head, step: step.id, ...(step.node !== undefined && { node: step.node }) };
    const times = { since, expectedMs: step.estimateMs, deadlineMs: 0 };

    return [
      { ...about, time: since, kind: 'step-started', description: kindOf(step).describe(step), expectedMs: 0 },
      ...[1, 11, 21, 31].map((second): RunEvent => {
        const sinceMs = second * 1000;
        return { ...about, ...times, time: since + sinceMs, kind: 'step-waiting', what: what(step), sinceMs };
      }),
      { ...about, time: since + 44_000, kind: 'step-done', evidence: 'Node Ready', tookMs: 44_000 },
    ];
  });

  return [
    { ...head, time: 0, kind: 'run-started', cluster: plan.cluster, command: 'ichor apply' },
    { ...head, time: 0, kind: 'plan', plan },
    ...ofSteps,
  ];
}

async function logOf(events: readonly RunEvent[]): Promise<string> {
  const { context, written } = silentContext('/');
  const clock = createVirtualClock({ startMs: events[0]?.time ?? 0 });
  const view = createRunView(context, clock, { output: 'text' });
  const replay = async (): Promise<void> => {
    for (const event of events) {
      if (event.time > clock.now()) await sleep(clock, event.time - clock.now(), signal);
      view.sink(event);
    }
  };
  await clock.run(replay());
  view.close();

  return written.stderr;
}

const upgradePlan = once(async () => {
  const { plan } = await (await running(FILE.replace('v1.13.9', 'v1.14.1'))).plan();
  // `eventsOf` invents the events of steps on nodes.
  return { ...plan, steps: withoutPrecautions(plan.steps) };
});

describe('a run', () => {
  test('The board has a row for each node, also for those that wait', async () => {
    const reason =
      'its turn: kube-apiserver on cp-2 is not ready (connection refused); control planes go one after another';
    const events = eventsOf(await upgradePlan(), () => reason).filter(({ time }) => time < 80_000);

    await expectScreen('run-board', (columns, colours) =>
      renderBoard(played(events), { now: 80_000, columns, rows: 24, colours }).join('\n'),
    );
  });

  test('It ends with what is true now, what it has saved, and the next command', async () => {
    const { events, result } = await created();
    const saved = [{ what: 'cluster secrets', path: 'secrets.yaml' }];
    const ending = (colours: Colours) => renderEnding({ ...result, saved }, { colours, nodes: played(events).nodes });

    await expectScreen('run-ending', (columns, colours) => wrapText(ending(colours), columns));
  });

  test('Without a terminal it prints changes, and one heartbeat a minute', async () => {
    await expect(await logOf(eventsOf(await upgradePlan()))).toMatchFileSnapshot('../../golden/screens/run-log.txt');
  });

  test('The log of a real bring-up has no more lines of waiting than minutes', async () => {
    const { events } = await created();
    const minutes = ((events.at(-1)?.time ?? 0) - (events[0]?.time ?? 0)) / 60_000;

    const waits = (await logOf(events)).split('\n').filter((line) => /waiting for|accepted/.test(line));

    expect(waits.length).toBeGreaterThan(0);
    expect(waits.length).toBeLessThanOrEqual(minutes);
  });
});

describe('status', () => {
  async function expectStatus(name: string, off: readonly string[], change?: Change) {
    const world = await running();
    for (const node of off) world.simulation.power(node, 'off');
    await wait(world, 2);
    const seen = await world.using((opened) => opened.status(signal));
    change?.(seen.evidence);
    const causes = diagnose(seen.evidence);
    await expectScreen(name, (columns, colours) =>
      renderStatus({ ...seen, causes, cluster: world.cluster, colours, columns }),
    );

    return seen.conditions;
  }

  test('A healthy cluster is a table and a count', async () => {
    expect((await expectStatus('status-healthy', [])).filter(({ state }) => state === 'failed')).toEqual([]);
  });

  test('A node that is off fails one check, and hides none of the other nodes', async () => {
    const conditions = await expectStatus('status-node-off', ['cp-3']);

    expect(conditions.filter(({ state }) => state === 'failed').map(({ name }) => name)).toEqual(['talos-api']);
    expect(conditions.filter(({ message }) => message.startsWith('not checked until'))).toEqual([]);
  });

  test('A known cause replaces the general one, and other lines follow it', async () => {
    const off = facts({ power: { methods: [{ method: 'redfish', reading: { state: 'off' } }] } }, 'cp-3');

    await expectStatus('status-causes', ['cp-3', 'w-1', 'w-2'], (evidence) => {
      off(evidence);
      evidence.sources.push('upkeep');
      evidence.backups = {
        maxAgeMs: 86_400_000,
        listed: { kind: 'read', value: [{ takenAt: evidence.at - 9 * 86_400_000 }] },
      };
    });
  });

  test('A lost quorum names the nodes that are off, and what to do', async () => {
    await expectStatus('status-no-quorum', ['cp-2', 'cp-3']);
  });
});

test.for(['init', 'apply', 'rebuild', 'status'])(
  'The help of %s keeps its columns in a colour terminal',
  async (name) => {
    let text = '';
    const terminal = { write: (part: string) => void (text += part), getColorDepth: () => 8 };
    await runInProcess([name, '--help'], '/', {}, { process: { stdout: terminal, stderr: terminal, env: {} } });

    expect(text).toContain('FLAGS');
    expect(stripVTControlCharacters(text)).toBe((await runInProcess([name, '--help'], '/')).stdout);
  },
);
