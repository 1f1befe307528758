/** One run on given machines: the guards, each scenario that has not passed yet, and the report. */
import { writeFileSync } from 'node:fs';
import { IchorError, messageOf } from '../../../src/base/errors.ts';
import { compareVersions } from '../../../src/catalog/version.ts';
import {
  checkDisks,
  findBlankNodes,
  refuseOtherRun,
  refuseOtherStack,
  refuseUsedAddresses,
  requireConsents,
} from './guards.ts';
import { readHardware, renderReport, summaryOf, withoutSecrets } from './report.ts';
import { assertSettled, SCENARIOS, type GivenScenario, type Stage } from './scenarios.ts';
import { TestCluster, type Result, type Surroundings } from './test-cluster.ts';
import { addressOf, type TestFile } from './test-file.ts';

export interface Request {
  readonly confirm: readonly string[];
  /** The present addresses of blank nodes, where they differ from the file. */
  readonly at: Readonly<Record<string, string>>;
  readonly upgrades: Stage['upgrades'];
  /** The scenarios to run after the bring-up. An empty list stands for all. */
  readonly only: readonly string[];
}

/** Resolves with the exit code. Rejects only before the first change. */
export async function runOnGiven(file: TestFile, request: Request, outside: Surroundings): Promise<0 | 3 | 130> {
  const cluster = new TestCluster(file, outside);
  checkRequest(cluster, request);
  refuseOtherRun(cluster);
  if (file.leftOut.length > 0) outside.say(`The test cluster does not use these settings: ${file.leftOut.join(', ')}`);
  await cluster.prepareFolder();
  const stage = await admit(cluster, request);

  // An upgrade that is asked for later must not start on a half-restored cluster.
  const unfinished = SCENARIOS.filter(({ name }) =>
    /failed|interrupted/.test(cluster.progress.results[name]?.state ?? ''),
  );
  let isGood = true;

  for (const scenario of new Set([...unfinished, ...SCENARIOS])) {
    const isChosen = request.only.length === 0 || scenario.name === 'bring-up' || request.only.includes(scenario.name);

    isGood &&= await attempt(scenario, stage, isChosen || unfinished.includes(scenario));
  }

  outside.say(`\n${summaryOf(cluster.progress)}. The report is ${cluster.path('report.md')}`);
  outside.say(
    isGood
      ? `The cluster stays up. Its file and keys are in ${outside.folder}`
      : 'Run the same command again to continue.',
  );
  if (isGood) return 0;

  return outside.signal.aborted ? 130 : 3;
}

function checkRequest({ nodes, upgradable, file }: TestCluster, { at, upgrades, only }: Request): void {
  const names = SCENARIOS.map(({ name }) => name);
  const unknown = only.find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new IchorError('invalid-input', `--only names ${unknown}, which is not a scenario`, {
      hint: `The scenarios are ${names.join(', ')}.`,
    });

  if (only.includes('restore') && !only.includes('backup'))
    throw new IchorError('invalid-input', 'the restore needs a backup', { hint: 'Add `backup` to --only.' });
  if (only.includes('checksum') && !only.includes('writer'))
    throw new IchorError('invalid-input', 'the checksum needs a writer', { hint: 'Add `writer` to --only.' });

  for (const name of Object.keys(at))
    if (!nodes.some((node) => node.name === name))
      throw new IchorError('invalid-input', `--at names ${name}, which is not a node of the file`);

  const starts = { talos: upgradable.map(({ talos }) => talos), kubernetes: [file.cluster.kubernetes] };
  for (const part of ['talos', 'kubernetes'] as const) {
    const target = upgrades[part];
    const start = starts[part].find((version) => target !== undefined && compareVersions(target, version) <= 0);
    if (start !== undefined)
      throw new IchorError('invalid-input', `--upgrade-${part} ${target} is not newer than ${start} of the file`, {
        hint: 'The file has the version that the cluster starts with.',
      });
  }
}

async function admit(cluster: TestCluster, request: Request): Promise<Stage> {
  const { nodes, outside } = cluster;
  const blank = await findBlankNodes(cluster, request.at);
  if (blank.length === nodes.length) cluster.progress = cluster.noProgress();
  refuseOtherStack(cluster);
  cluster.writeFile();

  // Other consents would switch off checks that the run is meant to test.
  const confirmFlags = request.confirm
    .filter((word) => /^(?:erase|publish|install|reboot):/.test(word))
    .map((word) => `--confirm=${word}`);
  const atFlags = blank.flatMap(({ node, address }) =>
    address === addressOf(node) ? [] : [`--at=${node.name}=${address}`],
  );
  const checksVips = blank.filter(({ node }) => node.role === 'controlplane').length === cluster.controlPlanes.length;

  for (const machine of blank) {
    await checkDisks(cluster, machine);
    await refuseUsedAddresses(cluster, machine, checksVips);
    cluster.progress.hardware[machine.node.name] = await readHardware(machine);
  }

  if (blank.length > 0) {
    const { text } = await cluster.ichor(['apply', '--dry-run', '--output', 'json', ...atFlags], [2, 4]);
    const { plan } = JSON.parse(/^\{$[^]*?^\}$/m.exec(text)?.[0] ?? '{}');
    if (plan === undefined) throw new IchorError('refused', `Ichor makes no plan for the test cluster:\n${text}`);
    requireConsents(cluster, plan, blank, new Set(request.confirm));
    cluster.progress.results['bring-up'] = { state: 'interrupted', text: 'some nodes are blank' };
  }

  const { versions, results } = cluster.progress;
  const upgrades = { ...versions, ...request.upgrades };
  for (const part of ['talos', 'kubernetes'] as const)
    if (upgrades[part] !== versions[part]) delete results[`${part}-upgrade`];
  if (upgrades.talos !== versions.talos) delete results['talos-revert'];
  const addresses = new Map(nodes.map((node) => [node.name, addressOf(node)]));

  return {
    cluster,
    witness: await outside.witness((name) => addresses.get(name) ?? name),
    upgrades,
    confirmFlags,
    atFlags,
  };
}

/** Returns whether the run can go on. The report is current at every moment, since the run may be killed. */
async function attempt(scenario: GivenScenario, stage: Stage, isChosen: boolean): Promise<boolean> {
  const { name } = scenario;
  const { cluster } = stage;
  const { outside, progress } = cluster;
  const record = (result: Result, said = `${result.state}: ${result.text}`): void => {
    progress.results[name] = result;
    if (cluster.lastProbe !== undefined) progress.probe = withoutSecrets(cluster, cluster.lastProbe);
    cluster.saveProgress();
    writeFileSync(cluster.path('report.md'), renderReport(cluster));
    outside.say(`${name}: ${said}`);
  };
  const earlier = progress.results[name];
  const why = isChosen ? scenario.whySkipped?.(stage) : '--only does not name it';
  const start = outside.now();

  if (earlier?.state === 'passed') record(earlier, 'passed in an earlier run');
  else if (why !== undefined) record({ state: 'skipped', text: why });
  else {
    record({ state: 'interrupted', text: 'the run was stopped' }, 'started');
    try {
      const text = await scenario.run(stage);
      await assertSettled(stage);
      record({ state: 'passed', text, seconds: Math.round((outside.now() - start) / 1000), about: outside.about });
    } catch (reason) {
      if (outside.signal.aborted) return false;
      const text = withoutSecrets(cluster, messageOf(reason));
      progress.failures.push({ scenario: name, text });
      record({ state: 'failed', text: 'see below' }, `failed: ${text}`);
      return false;
    }
  }

  return true;
}
