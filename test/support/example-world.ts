/**
 * An operator's cluster file on simulated machines, in one process and on a virtual clock, with what the tests of requirements look at:
 * what each machine says of itself over the Talos API, and its Node over the Kubernetes API. Another state of the file meets the same machines.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Transport } from '@connectrpc/connect';
import { parseAllDocuments } from 'yaml';
import type { AddonSources } from '../../src/addons/sources.ts';
import { simulatedAddons } from '../../src/app/runs/addon-sources.ts';
import { imageContents, registerPinnedSchematics } from '../../src/cli/cluster/image-contents.ts';
import { createStepPreparation } from '../../src/app/runs/image-factory.ts';
import { bootImage } from '../../src/app/runs/proxmox.ts';
import { imageOf, wantedImages } from '../../src/images/node-image.ts';
import { read, unread } from '../../src/observe/facts/observation.ts';
import { createOlderForms, renderAll } from '../../src/observe/machine-config/render-nodes.ts';
import { mayHavePlainVar } from '../../src/spec/node-features.ts';
import { defaultsOf } from '../../src/observe/machine-config/talos-defaults.ts';
import { createInProcessKubernetesConnector } from '../../src/kubernetes/in-process.ts';
import type { WantedConfig } from '../../src/observe/machine-config/wanted-config.ts';
import { parseObjectPath } from '../../src/sim/cluster/kinds.ts';
import { writeObject } from '../../src/sim/cluster/written-objects.ts';
import type { KubernetesCredentials, KubernetesNode, KubernetesSession } from '../../src/kubernetes/port.ts';
import { createDigest } from '../../src/observe/machine-config/digest.ts';
import type { RunEvent } from '../../src/lifecycle/core/engine/event.ts';
import { createLifecycle, type Lifecycle, type LifecycleDeps } from '../../src/lifecycle/lifecycle.ts';
import type { VipDrill } from '../../src/lifecycle/core/step/step-context.ts';
import type { PortState } from '../../src/observe/facts/port-state.ts';
import type { Plan } from '../../src/lifecycle/core/plan/plan.ts';
import { issueKubernetesClientCertificate, issueTalosClientCertificate } from '../../src/pki/issue.ts';
import { hasVolumeBackup } from '../../src/spec/volume-backup.ts';
import { createInProcessProxmoxConnector } from './proxmox-in-process.ts';
import { createNodeMachines } from '../../src/providers/proxmox/machines.ts';
import { decodePair, decodePem, generateBundle } from '../../src/secrets/bundle.ts';
import type { MachineDefinition } from '../../src/sim/definition.ts';
import { createSimFactories, type SimFactories } from '../../src/sim/factory/factories.ts';
import { createInProcessNetwork } from '../../src/sim/transports/in-process.ts';
import { apiServerAt, isOpenAt, KUBERNETES_PORT, machineAt } from '../../src/sim/transports/reach.ts';
import type { ImageContent } from '../../src/sim/machine/turn.ts';
import type { Latencies } from '../../src/sim/latencies.ts';
import type { ProxmoxDefinition } from '../../src/sim/proxmox/definition.ts';
import { simulatedInfrastructure } from '../../src/sim/proxmox/from-cluster.ts';
import { createSimulatedProxmox, type SimulatedProxmox } from '../../src/sim/proxmox/proxmox.ts';
import { createSimulation, type Simulation } from '../../src/sim/simulation.ts';
import { createVirtualClock, type VirtualClock } from '../../src/sim/virtual-clock.ts';
import { loadWithTexts, withEffectiveNetwork } from '../../src/render/configured.ts';
import { controlPlanes, type Cluster } from '../../src/spec/model.ts';
import { withSecrets, type FeatureSecret } from '../../src/spec/node-features.ts';
import { memoryVolumeBackups } from './memory-volume-backups.ts';
import { createMemoryJournal, createMemoryLocks, createMemorySnapshots } from './memory-store.ts';
import { systemRandom } from '../../src/base/system.ts';
import { schematicId, type Schematic } from '../../src/talos/schematic/schematic.ts';
import type { SecretName, SecretsBundle } from '../../src/talos/secrets-bundle.ts';
import { createInProcessConnector } from '../../src/talos-api/in-process.ts';
import { readBootedImage } from '../../src/talos-api/resources/extensions.ts';
import { readAll } from '../../src/talos-api/resources/kind.ts';
import { readActiveMachineConfig } from '../../src/talos-api/resources/machine-config.ts';
import { addressKind } from '../../src/talos-api/resources/network.ts';
import { volumeStatusKind } from '../../src/talos-api/resources/volumes.ts';
import type { TalosCredentials, TalosNodeSession } from '../../src/talos-api/port.ts';
import { silentContext } from './cli-in-process.ts';
import { fileOf, type Shape } from './cluster-shape.ts';
import { disruptingOnce } from './disrupting-once.ts';
import { clockOfRun, refuseRevertInSchedule, traceEvent } from './fault-schedules.ts';
import type { WorldMachines } from './saved-world.ts';
import type { Operation, RunRequest, RunResult } from '../../src/lifecycle/core/runner/operation.ts';
import { operations, type Operations } from '../../src/lifecycle/subjects.ts';
import { RECORDS, removeRecord } from '../../src/kubernetes/records.ts';
import { simulatedPower } from './simulated-power.ts';
import { memoryRotation } from './memory-rotation.ts';
import { createRedactor } from '../../src/secrets/redact.ts';
import { servedKinds } from '../../src/sim/cluster/custom-kinds.ts';
import { minPauseMs } from './pacing.ts';
import { createMemo, memoizeByObject } from '../../src/base/once.ts';
import { withKeptPlainVar } from '../../src/lifecycle/core/corrections/plain-var.ts';

const TOKEN = 'ichor@pve!cli=11111111-2222-4333-8444-555555555555';
const EXAMPLES = fileURLToPath(new URL('../../examples/', import.meta.url));

/** An operation by the verb of its command. */
export type NodeWork =
  | { readonly verb: 'shutdown-all' }
  | ({ readonly verb: 'reboot' | 'drill' | 'rollback' | 'shutdown' | 'reset' | 'remove' } & Parameters<
      Operations['shutdown']
    >[0] &
      Parameters<Operations['reset']>[0] &
      Parameters<Operations['remove']>[0]);

export function operationOf(work: NodeWork): Operation {
  if (work.verb === 'shutdown-all') return operations.shutdownAll();
  return operations[work.verb === 'drill' ? 'drillNode' : work.verb](work);
}

export interface WorldOptions
  extends
    Pick<RunRequest, 'onPlan' | 'askConsent' | 'onNote'>,
    Partial<Pick<LifecycleDeps, 'snapshots' | 'writeKept'>>,
    Pick<
      LifecycleDeps,
      'gates' | 'gateCommands' | 'notes' | 'bootServers' | 'gitHistory' | 'listBackups' | 'bundleAge'
    > {
  /** Machines, clock and secrets of this one, instead of new ones. */
  readonly inside?: WorldMachines;
  /** Runs get a new value for this secret, which the operation `rotate` needs. */
  readonly rotates?: SecretName | undefined;
  readonly secretOf?: (secret: FeatureSecret) => string;
  /** Changes the machines that are invented for the file. */
  readonly machine?: (definition: MachineDefinition) => MachineDefinition;
  readonly latencies?: Partial<Latencies>;
  /** Changes the Proxmox cluster that is invented for the file. */
  readonly proxmox?: (definition: ProxmoxDefinition) => ProxmoxDefinition;
  readonly onEvent?: (event: RunEvent) => void;
  /** Configs that another tool made, by node: the machines get these instead of Ichor's own. */
  readonly configs?: ReadonlyMap<string, string>;
  /** Changes the rendered configs. */
  readonly edit?: (config: string) => string;
  /** Addresses that cannot be reached from here, though they can from the other machines. */
  readonly cutOff?: readonly string[];
  /** What installers hold that the file names only by their schematic's id, by reference. */
  readonly contents?: ReadonlyMap<string, ImageContent>;
  /** Secrets of a cluster that exists. */
  readonly bundle?: SecretsBundle;
  /** From which it is run; each has its own local lock. */
  readonly computer?: string;
  /** `--confirm` */
  readonly confirmed?: readonly string[];
  /** No API server answers this computer. */
  readonly isWithoutKubernetes?: boolean;
  /** The file whose BMCs and plugs are really there. Default: this one. */
  readonly wiredAs?: Cluster;
  /** `--at` */
  readonly at?: ReadonlyMap<string, string>;
  /** Runs see the network settings that patches give, as those of a command do. */
  readonly hasEffectiveNetwork?: boolean;
  /** `--prune` */
  readonly prunes?: boolean;
  /** In place of some of those that a simulation has. */
  readonly addonSources?: Partial<AddonSources>;
  /** Where a talosconfig says that the cluster is. */
  readonly hints?: readonly string[];
}

export interface OperatorWorld {
  readonly cluster: Cluster;
  readonly simulation: Simulation;
  readonly clock: VirtualClock;
  readonly bundle: SecretsBundle;
  /** What the installers hold that any of the specs over these machines named, by reference. */
  readonly images: Map<string, ImageContent>;
  /** The machines pull only what was submitted here. */
  readonly factories: SimFactories;
  /** The Proxmox cluster on which the machines are made that the file wants made. */
  readonly proxmox: SimulatedProxmox | undefined;
  readonly events: RunEvent[];
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  readonly credentials: TalosCredentials;
  readonly kubernetesCredentials: KubernetesCredentials;
  /** The mode of every ApplyConfiguration that was sent, by the number of Talos' enumeration. */
  readonly applyModes: readonly unknown[];
  /** Ports that were dialled. */
  readonly ports: ReadonlySet<number>;
  apply(signal?: AbortSignal): Promise<RunResult>;
  plan(): ReturnType<Lifecycle['plan']>;
  status(): ReturnType<Lifecycle['status']>;
  /** For every other command. */
  using<T>(task: (opened: Lifecycle) => Promise<T>): Promise<T>;
  /** `--dry-run` of `ichor reset` and its like. */
  preview(work: NodeWork): Promise<Plan>;
  /** `ichor reboot` and its like. */
  work(work: NodeWork, signal?: AbortSignal): Promise<RunResult>;
  /** Who else changes the cluster, as `ichor plan` tells it. */
  otherRun(): Promise<string | undefined>;
  /** Asks a configured node over its Talos API, at the address that it has now. */
  ask<T>(node: string, question: (session: TalosNodeSession) => Promise<T>): Promise<T>;
  kubernetesNodes(): Promise<readonly KubernetesNode[]>;
  /** Asks the API server of the first control plane. */
  withKubernetes<T>(question: (session: KubernetesSession) => Promise<T>): Promise<T>;
  /** As if another tool had applied all that runs. */
  forgetApplied(): Promise<void>;
  /** Changing calls that the machines have had, `node Method count`. */
  changes(): readonly string[];
  /** Puts an object into the cluster, as `kubectl apply --server-side` does; `path` is that of the API. */
  put(path: string, object: object): void;
  /** How many etcd clusters were ever created. */
  births(): number;
  /** The listener gets every address that is called from now on. */
  onDial(listener: (host: string) => void): void;
}

/** The text of an example and its path, as `loadWithTexts` wants it. */
export function example(name: string): { readonly text: string; readonly path: string } {
  const path = `${EXAMPLES}${name}/cluster.yaml`;
  return { text: readFileSync(path, 'utf8'), path };
}

export async function operatorWorld(
  file: string | Shape | Parameters<typeof loadFile>[0],
  options: WorldOptions = {},
): Promise<OperatorWorld> {
  const given = typeof file === 'string' ? { text: file } : 'text' in file ? file : { text: fileOf(file) };
  const source = given;
  const cluster = await loadedFiles(JSON.stringify(source), () => loadFile(source));
  const { computer = 'here' } = options;
  const clock = options.inside?.clock ?? createVirtualClock();
  const now = new Date(clock.now());
  const bundle = options.inside?.bundle ?? options.bundle ?? (await makeBundle(cluster, now));
  const images = options.inside?.images ?? new Map<string, ImageContent>();
  for (const [reference, content] of imageContents(cluster)) images.set(reference, content);
  for (const [reference, content] of options.contents ?? []) images.set(reference, content);
  const factories = options.inside?.factories ?? createSimFactories(clock);
  registerPinnedSchematics(cluster, factories);
  const { simulation, proxmox } = options.inside ?? startMachines(cluster, clock, { ...options, images, factories });
  const machines =
    proxmox === undefined
      ? {}
      : {
          machines: createNodeMachines({
            cluster,
            clock,
            imageOf: (node) => bootImage(cluster, node),
            open: async ({ host, port }) =>
              createInProcessProxmoxConnector(clock, proxmox).connect({ host, port, trust: { kind: 'system' } }, TOKEN),
          }),
        };
  const ports = new Set<number>();
  const applyModes: unknown[] = [];
  const inner = createInProcessNetwork(simulation);
  const dialListeners: ((host: string) => void)[] = [];
  const dial = (host: string, port: number): Error | undefined => {
    ports.add(port);
    for (const listener of dialListeners) listener(host);
    if (options.cutOff?.includes(host) !== true) return undefined;
    return Object.assign(new Error(`connect EHOSTUNREACH ${host}`), { code: 'EHOSTUNREACH' });
  };
  const network: typeof inner = {
    ...inner,
    connect(host, port, caller) {
      const met = dial(host, port) ?? inner.connect(host, port, caller);
      return met instanceof Error ? met : watched(met, applyModes);
    },
    send(request) {
      const barred = dial(request.host, request.port);
      return barred === undefined ? inner.send(request) : Promise.reject(barred);
    },
  };
  const { credentials, kubernetesCredentials } = await clientCredentials(bundle, now);
  const secrets = { bundle, features: withSecrets(cluster, options.secretOf ?? (() => 'tskey-auth-sample')) };
  const render = () => ({ own: renderAll(cluster, secrets), olderOf: createOlderForms(cluster, secrets) });
  const { own, olderOf } = options.secretOf ? render() : renderings(cluster)(JSON.stringify(bundle), render);
  const rendered = new Map(
    cluster.nodes.flatMap((node) => {
      const made = own.get(node.name);
      if (made === undefined) return [];

      const { imageNeeds, released, gates = [], pin } = made;
      const config = options.configs?.get(node.name) ?? options.edit?.(made.config) ?? made.config;

      // What another tool made has no other words for it.
      const older = config !== made.config || options.configs?.has(node.name) === true ? () => [] : olderOf(node);
      const others = released === undefined ? {} : { released, gates };
      const kept = { ...(mayHavePlainVar(cluster, node) && { correction: withKeptPlainVar }), ...(pin && { pin }) };
      const defaults = defaultsOf(node);

      return [[node.name, { config, talos: node.talos, imageNeeds, older, defaults, ...others, ...kept }]];
    }),
  );
  const connector = createInProcessConnector({ clock, network });
  const kubernetes = createInProcessKubernetesConnector(clock, network);
  const rotation = options.rotates && (await memoryRotation(bundle, options.rotates, { clock, connector, kubernetes }));
  const events: RunEvent[] = [];
  const { onPlan, askConsent, onNote } = options;
  const dialogue = { ...(onPlan && { onPlan }), ...(askConsent && { askConsent }), ...(onNote && { onNote }) };
  const volumeBackups = memoryVolumeBackups(simulation);
  const readUpkeep: LifecycleDeps['readUpkeep'] = async (_, signal, request) => ({
    certificates: [],
    ...(request?.isSummarized === true && { summarizedBackups: read([], 'no folder') }),
    volumeBackups: await volumeBackups.list(signal).then(
      (all) => read(all, 'the simulated store'),
      (reason: unknown) => unread(String(reason)),
    ),
  });
  const using = async <T>(task: (opened: Lifecycle) => Promise<T>): Promise<T> => {
    const opened = createLifecycle({
      redactor: createRedactor(),
      cluster: options.hasEffectiveNetwork === true ? withEffectiveNetwork(cluster) : cluster,
      bundle,
      rendered,
      ...machines,
      powerOf: simulatedPower(cluster, simulation, { wiredAs: options.wiredAs, ...machines }),
      ...(options.bootServers && { bootServers: options.bootServers }),
      images: wantedImages(cluster),
      gitHistory: options.gitHistory,
      listBackups: options.listBackups,
      bundleAge: options.bundleAge,
      addonSources: { ...simulatedAddons, ...options.addonSources },
      clock: clockOfRun(clock),
      minPauseMs,
      connector,
      credentials,
      kubernetes:
        options.isWithoutKubernetes === true
          ? { connect: ({ host }, credentials) => kubernetes.connect({ host, port: 1 }, credentials) }
          : kubernetes,
      kubernetesCredentials,
      ...rotation,
      probe: { look: async (host, port) => portState(simulation, host, port) },
      digest: createDigest('operators'),
      parallel: 32,
      runId: `operators-${computer}`,
      sink(event) {
        events.push(event);
        traceEvent(event);
        options.onEvent?.(event);
      },
      journal: createMemoryJournal(),
      ...(options.notes && { notes: options.notes }),
      locks: createMemoryLocks(),
      owner: { pid: 1, host: computer, since: 0, command: 'ichor apply' },
      confirmed: new Set(options.confirmed ?? []),
      prunes: options.prunes === true,
      hints: options.hints ?? [],
      ...(options.at && { at: options.at }),
      ...(options.gates && { gates: options.gates }),
      gateCommands: options.gateCommands ?? [],
      ...(hasVolumeBackup(cluster) && { volumeBackups, readUpkeep }),
      snapshots: options.snapshots ?? createMemorySnapshots(),
      writeKept: options.writeKept ?? (async () => cluster.keep?.file ?? ''),
    });
    try {
      const result = await disruptingOnce(simulation, events, () => clock.run(task(opened)));
      refuseRevertInSchedule(events);
      return result;
    } finally {
      await opened.close();
    }
  };
  const withKubernetes = async <T>(question: (session: KubernetesSession) => Promise<T>): Promise<T> => {
    const host = addressOf(simulation, controlPlanes(cluster)[0]?.name ?? '');
    const session = kubernetes.connect({ host, port: 6443 }, kubernetesCredentials);

    try {
      return await clock.run(question(session));
    } finally {
      session.close();
    }
  };

  return {
    cluster,
    simulation,
    clock,
    bundle,
    images,
    factories,
    proxmox,
    events,
    rendered,
    credentials,
    kubernetesCredentials,
    ports,
    applyModes,
    apply: (signal = new AbortController().signal) =>
      using((opened) =>
        opened.apply(
          {
            command: 'ichor apply',
            ...dialogue,
            prepare: createStepPreparation(silentContext('/').context, cluster, {
              fetch: factories.fetch,
              confirmed: options.confirmed,
            }),
          },
          signal,
        ),
      ),
    plan: () => using((opened) => opened.plan({}, new AbortController().signal)),
    status: () => using((opened) => opened.status(new AbortController().signal)),
    using,
    preview: (work) => previewOn({ using }, work),
    work: (work, signal = new AbortController().signal) =>
      using((opened) => opened.run(operationOf(work), dialogue, signal)),
    otherRun: () =>
      using(async (opened) => {
        await opened.plan({}, new AbortController().signal);
        return opened.otherRun(new AbortController().signal);
      }),
    async ask(node, question) {
      const session = connector.secure({ node, host: addressOf(simulation, node), port: 50_000 }, credentials);
      try {
        return await clock.run(question(session));
      } finally {
        session.close();
      }
    },
    kubernetesNodes: () => withKubernetes((session) => session.nodes()),
    withKubernetes,
    forgetApplied: () => withKubernetes(({ objects }) => removeRecord(objects, RECORDS.applied)),
    put(path, object) {
      const kinds = Object.values(simulation.world().clusters).flatMap((one) => servedKinds(one, clock.now()));
      const parsed = parseObjectPath(path, kinds);
      const first = controlPlanes(cluster)[0]?.name ?? '';
      const written = parsed && simulation.act(first, (turn) => writeObject(turn, parsed, JSON.stringify(object)));
      if (written === undefined) throw new Error(`the simulated cluster does not take ${path}`);
    },
    onDial: (listener) => void dialListeners.push(listener),
    births: () => Object.values(simulation.world().clusters).reduce((sum, { etcd }) => sum + etcd.generation, 0),
    changes: () =>
      [...simulation.faults.calls]
        .filter(([call]) => /ApplyConfiguration|Bootstrap|Reset|Reboot|Upgrade/.test(call))
        .map(([call, count]) => `${call} ${count}`)
        .toSorted(),
  };
}

/** `ichor drill vip`; rejects where the command fails. */
export async function drillVip({ using }: OperatorWorld, signal = new AbortController().signal): Promise<VipDrill> {
  const { vipDrill, error, message } = await using((opened) => opened.run(operations.drillVip(), {}, signal));
  if (vipDrill === undefined) throw error ?? new Error(message);
  return vipDrill;
}

/** What the work still waits for after ten minutes. Until its deadline it would look a thousand times more. */
export async function lastingWait(world: OperatorWorld, work: NodeWork): Promise<string | undefined> {
  const stop = new AbortController();
  world.clock.setTimer(10 * 60_000, () => stop.abort());
  const { exit } = await world.work(work, stop.signal);
  return exit === 130 ? world.events.findLast((event) => event.kind === 'step-waiting')?.what : undefined;
}

/** Who had such a call, and how often, in the order of their first ones. */
export function callsInTurn({ simulation }: OperatorWorld, method: string): readonly string[] {
  return [...simulation.faults.calls]
    .filter(([call]) => call.endsWith(` ${method}`))
    .map(([call, count]) => `${call} ${count}`);
}

/** As somebody does it with curl. */
export async function submitByHand({ factories }: OperatorWorld, schematic: Schematic): Promise<void> {
  const { canonical } = schematicId(schematic);
  await factories.fetch('https://factory.talos.dev/schematics', { method: 'POST', body: canonical });
}

/** The text of the config that the node runs, as it says itself. */
export async function activeText(world: OperatorWorld, node: string): Promise<string> {
  const config = await world.ask(node, (session) => readActiveMachineConfig(session));
  if (config === undefined) throw new Error(`${node} runs no config`);
  return config.text;
}

/** A document of the config that the node runs; without a kind, the one that has none. */
export async function activeDocument(
  world: OperatorWorld,
  node: string,
  kind?: string,
  name?: string,
): Promise<unknown> {
  const documents = parseAllDocuments(await activeText(world, node)).map((document): unknown => document.toJS());
  return documents.find(
    (document) => valueAt(document, 'kind') === kind && (name === undefined || valueAt(document, 'name') === name),
  );
}

export function valueAt(value: unknown, ...path: readonly (string | number)[]): unknown {
  let found = value;
  for (const key of path) found = typeof found === 'object' && found !== null ? Reflect.get(found, key) : undefined;
  return found;
}

/** Id of the schematic that the image which the node has booted was made of, as the node says. */
export function bootedSchematic(world: OperatorWorld, node: string): Promise<string | undefined> {
  return world.ask(node, async (session) => (await readBootedImage(session)).schematic?.id);
}

/** Addresses on the node’s own links, loopback and overlay networks left out. */
export async function addressesOn(world: OperatorWorld, node: string): Promise<readonly string[]> {
  const all = await world.ask(node, (session) => readAll(session, addressKind));
  return all.filter(({ linkName }) => linkName !== 'lo' && linkName !== 'tailscale0').map(({ address }) => address);
}

export function volumesOn(world: OperatorWorld, node: string) {
  return world.ask(node, (session) => readAll(session, volumeStatusKind));
}

function watched(transport: Transport, applyModes: unknown[]): Transport {
  return {
    unary(method, ...call) {
      if (method.name === 'ApplyConfiguration') applyModes.push(valueAt(call[3], 'mode'));
      return transport.unary(method, ...call);
    },
    stream: (...call) => transport.stream(...call),
  };
}

/** An RSA key takes seconds, and the kind of this key changes nothing here. */
/** The rows of a table share their files and secrets, so these are kept by content. */
const loadedFiles = createMemo<Promise<Cluster>>(64);
const renderings = memoizeByObject(() =>
  createMemo<{ own: ReturnType<typeof renderAll>; olderOf: ReturnType<typeof createOlderForms> }>(2),
);
const issued = createMemo<Promise<Pick<OperatorWorld, 'credentials' | 'kubernetesCredentials'>>>(64);
const HOUR_MS = 3_600_000;

/** They are valid for at least a day. */
function clientCredentials({ certs }: SecretsBundle, now: Date) {
  const hour = Math.floor(now.getTime() / HOUR_MS);
  return issued(JSON.stringify([hour, certs.os, certs.k8s]), async () => {
    const issue = { now: new Date(hour * HOUR_MS), random: systemRandom, ttlMs: 25 * HOUR_MS };
    const talos = await issueTalosClientCertificate(decodePair(certs.os), { ...issue, roles: ['os:admin'] });
    const admin = await issueKubernetesClientCertificate(decodePair(certs.k8s), issue);

    return {
      credentials: { caPem: decodePem(certs.os.crt), certPem: talos.crt, keyPem: talos.key },
      kubernetesCredentials: { caPem: decodePem(certs.k8s.crt), certPem: admin.crt, keyPem: admin.key },
    };
  });
}

function makeBundle(cluster: Cluster, now: Date): Promise<SecretsBundle> {
  return generateBundle({ talos: cluster.talos, now, random: systemRandom, serviceAccountKey: 'ecdsa-p256' });
}

async function loadFile(file: {
  readonly text: string;
  readonly path?: string;
  readonly files?: Readonly<Record<string, string>>;
  /** The values of variables that rules may examine, as on a computer with the key. */
  readonly texts?: Readonly<Record<string, string>>;
}): Promise<Cluster> {
  const path = file.path ?? 'cluster.yaml';
  const { cluster, findings } = await loadWithTexts(
    {
      path,
      readFile: (name) => (name === path ? file.text : file.files?.[name]),
    },
    new Map(Object.entries(file.texts ?? {})),
  );
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (cluster === undefined || errors.length > 0) throw new Error(errors.map(({ message }) => message).join('\n'));

  return cluster;
}

function startMachines(
  cluster: Cluster,
  clock: VirtualClock,
  options: WorldOptions & Pick<OperatorWorld, 'images' | 'factories'>,
): Pick<OperatorWorld, 'simulation' | 'proxmox'> {
  const { machine = (made) => made, proxmox: change = (made) => made, latencies = {}, images, factories } = options;
  const simulated = simulatedInfrastructure(cluster, {
    imageOf: (node) => imageOf(cluster, node),
    isoOf: (node) => bootImage(cluster, node).iso,
    hasImage: factories.hasImage,
    pull: factories.pull,
  });
  const machines = simulated.machines.map(machine);
  const [definition] = simulated.proxmox;
  const simulation = createSimulation({
    clock,
    seed: cluster.name,
    machines,
    latencies,
    imageSource: async (reference) => images.get(reference),
    pull: factories.pull,
  });
  for (const name of simulation.names) simulation.power(name, 'on');
  const proxmox = definition === undefined ? undefined : createSimulatedProxmox(change(definition), simulation);

  return { simulation, proxmox };
}

/** Where the machine is in truth; machines are called like their nodes. */
function addressOf(simulation: Simulation, node: string): string {
  const ip = simulation.view(node).network.addresses.find(({ source }) => source !== 'vip')?.ip;
  if (ip === undefined) throw new Error(`${node} has no address`);
  return ip;
}

function portState(simulation: Simulation, host: string, port: number): PortState {
  if (port === KUBERNETES_PORT && apiServerAt(simulation, host, port) !== undefined) return 'open';
  const view = machineAt(simulation, host);
  if (view === undefined || view.machine.isSilent) return 'filtered';
  // Talos' firewall drops, and does not refuse.
  if (port === KUBERNETES_PORT) return isOpenAt(view, host, port) ? 'refused' : 'filtered';
  return view.run.api.kind === 'down' ? 'refused' : 'open';
}

/** `--dry-run`, on any cluster of the tests. */
export async function previewOn({ using }: Pick<OperatorWorld, 'using'>, work: NodeWork): Promise<Plan> {
  return (await using((opened) => opened.preview(operationOf(work), new AbortController().signal))).plan;
}
