/** What the owner of a running cluster does after an import, edit by edit, on simulated machines. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, vi } from 'vitest';
import { isMap, isSeq, parseDocument } from 'yaml';
import { importConfigs, type ImportTools } from '../../src/app/import/from-configs.ts';
import type { ClusterAccess } from '../../src/app/import/cluster-access.ts';
import { readCluster } from '../../src/app/import/read-cluster.ts';
import { verifyCluster } from '../../src/app/project/verify.ts';
import { createInProcessNetwork } from '../../src/sim/transports/in-process.ts';
import { readBootedImage } from '../../src/talos-api/resources/extensions.ts';
import { silentContext, type CommandFolder, type CommandResult } from './cli-in-process.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from './example-world.ts';
import { definitionOf, type ForeignCluster, type ForeignMachine } from './foreign-cluster.ts';
import { createInProcessKubernetesConnector } from '../../src/kubernetes/in-process.ts';
import { createInProcessConnector } from '../../src/talos-api/in-process.ts';
import { quickRandom } from './quick-random.ts';

export function writeFiles(folder: CommandFolder, files: Readonly<Record<string, string | object>>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(folder.path(path)), { recursive: true });
    writeFileSync(folder.path(path), typeof content === 'string' ? content : JSON.stringify(content));
  }
}

/** `ichor import …` into cluster.yaml; the Image Factory that it asks is the simulated one. */
export async function importInto(
  folder: CommandFolder,
  cluster: ForeignCluster,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<CommandResult> {
  vi.stubGlobal('fetch', (...request: Parameters<typeof cluster.factories.fetch>) =>
    cluster.clock.run(cluster.factories.fetch(...request)),
  );
  try {
    return await folder.run(['import', ...args, '--to', 'cluster.yaml'], env);
  } finally {
    vi.unstubAllGlobals();
  }
}

/** `ichor import cluster` without its sockets and files. */
export async function importRunning(
  cluster: ForeignCluster | OperatorWorld,
  more: Partial<ClusterAccess> = {},
  tools: Partial<ImportTools> = {},
) {
  const { clock, simulation, credentials } = cluster;
  const network = createInProcessNetwork(simulation);
  const input = await clock.run(
    readCluster({
      talos: createInProcessConnector({ clock, network }),
      kubernetes: createInProcessKubernetesConnector(clock, network),
      credentials,
      endpoints: ['setup' in cluster ? (cluster.setup.machines[0]?.ip ?? '') : cluster.cluster.endpoint.host],
      nodes: [],
      skipsUnreachable: false,
      now: new Date(clock.now()),
      random: quickRandom,
      signal: new AbortController().signal,
      ...more,
    }),
  );
  const paths = { bundle: 'secrets.sops.yaml', variables: 'variables.sops.yaml' };
  const { context } = silentContext('/');

  return importConfigs(
    { ...input, paths },
    { random: quickRandom, verify: (loaded) => verifyCluster(context, loaded), ...tools },
  );
}

/** Resolves the variables of an imported file to the values that the import has extracted. */
export function valuesIn(values: Readonly<Record<string, string>>): NonNullable<WorldOptions['secretOf']> {
  return ({ path }) => values[path.join('.')] ?? '';
}

export interface Life extends Pick<WorldOptions, 'secretOf'> {
  /** The machine that joins, and the flags of `ichor add` besides its MAC. */
  readonly worker: Omit<ForeignMachine, 'name' | 'role'> & { readonly flags: readonly string[] };
  readonly talos: string;
  readonly kubernetes: string;
}

const EXTENSION = 'iscsi-tools';

/** From the imported cluster.yaml on: an empty plan, an extension, a worker, the next Talos minor, the next Kubernetes, an empty plan. */
export async function live(folder: CommandFolder, cluster: ForeignCluster, life: Life): Promise<void> {
  // The only control plane of a cluster is not rebooted without a consent.
  const confirmed = cluster.setup.machines
    .filter(({ role }) => role === 'controlplane')
    .map(({ name }) => `reboot:${name}`);
  const open = () => worldOf(folder, cluster, { ...life, confirmed: confirmed.length === 1 ? confirmed : [] });
  const apply = async (what: string): Promise<OperatorWorld> => {
    const checked = await folder.run(['check']);
    expect(checked.code, `${what}: ${checked.stdout}${checked.stderr}`).toBe(0);
    const world = await open();
    const run = await world.apply();
    expect(run.exit, `${what}: ${run.message}`).toBe(0);
    return world;
  };
  await expectEmptyPlan(await open());

  const imported = (await open()).cluster.nodes.map(({ name }) => name);
  const name = imported.at(-1) ?? '';
  const before = await extensionsOn(await open(), cluster.setup.machines.at(-1)?.name ?? '');
  edit(folder, (file) => {
    const own = file.getIn(['nodes', name, 'image', 'extensions']);
    if (isSeq(own)) own.add(EXTENSION);
    else if (isMap(file.getIn(['nodes', name]))) file.setIn(['nodes', name, 'image', 'extensions+'], [EXTENSION]);
  });
  const extended = await apply('an extension');
  expect(await extensionsOn(extended, cluster.setup.machines.at(-1)?.name ?? '')).toEqual(
    [...before, EXTENSION].toSorted(),
  );

  const { flags, ...machine } = life.worker;
  cluster.simulation.add(definitionOf(cluster.setup, { ...machine, name: 'joined', role: 'worker' }, 50));
  cluster.simulation.power('joined', 'on');
  const added = await folder.run(['add', 'joined', '--mac', machine.mac, ...flags]);
  expect(added.code, added.stderr).toBe(0);

  await apply('a worker');

  edit(folder, (file) => {
    file.set('talos', life.talos);
    for (const node of imported) file.deleteIn(['nodes', node, 'talos']);
  });
  await apply('the next Talos');
  edit(folder, (file) => file.set('kubernetes', life.kubernetes));
  const last = await apply('the next Kubernetes');

  await expectEmptyPlan(last);
  const nodes = await last.kubernetesNodes();
  expect(nodes.map(({ kubeletVersion, osImage }) => [kubeletVersion, osImage])).toEqual(
    [...imported, 'joined'].map(() => [life.kubernetes, `Talos (${life.talos})`]),
  );
}

function worldOf(folder: CommandFolder, inside: ForeignCluster, options: WorldOptions = {}): Promise<OperatorWorld> {
  const read = (path: string): string | undefined =>
    existsSync(folder.path(path)) ? readFileSync(folder.path(path), 'utf8') : undefined;
  const text = read('cluster.yaml') ?? '';
  const named = [...text.matchAll(/"@(?:\.\/)?([^"]+)"/g), ...text.matchAll(/(imported-values\/[\w.-]+)/g)].map(
    ([, path = '']) => [path, read(path) ?? ''],
  );

  return operatorWorld({ text, files: Object.fromEntries(named) }, { ...options, inside });
}

/** No step, no error, and no difference besides those that only a new install reads. */
async function expectEmptyPlan(world: OperatorWorld): Promise<void> {
  const { plan } = await world.plan();
  const differences = plan.differences
    .filter(({ isInert }) => isInert !== true)
    .flatMap((one) => one.differences)
    .filter(({ path, wasFound }) => !(wasFound === true && path.startsWith('machine.install.extraKernelArgs')));
  const errors = plan.findings.filter(({ severity }) => severity === 'error').map(({ message }) => message);
  expect({ steps: plan.steps.map(({ id, reason }) => [id, reason]), differences, errors }).toEqual({
    steps: [],
    differences: [],
    errors: [],
  });
}

function edit(folder: CommandFolder, change: (file: ReturnType<typeof parseDocument>) => void): void {
  const file = parseDocument(readFileSync(folder.path('cluster.yaml'), 'utf8'));
  change(file);
  writeFileSync(folder.path('cluster.yaml'), file.toString({ lineWidth: 0 }));
}

async function extensionsOn(world: OperatorWorld, machine: string): Promise<readonly string[]> {
  const { extensions } = await world.ask(machine, (session) => readBootedImage(session));
  return extensions.map(({ name }) => name).toSorted();
}
