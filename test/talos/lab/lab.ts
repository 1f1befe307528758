/** A cluster as a scenario sees it: a file to edit, commands to type, machines to switch, and a witness who tells the truth. */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { parse, stringify } from 'yaml';
import { machineOf, nodeEntry, VM, type ClusterFile, type Controllers, type Firmware } from '../cluster/site.ts';
import { Application } from './application/application.ts';
import { ApplicationClient } from './application/client.ts';
import type { Backend, Machines, Site, Vm, Witness } from './backend.ts';
import { hasEvents, startRun, type Outcome, type Run } from './run.ts';
import { storedConfigs, unplannedChanges } from './unplanned.ts';
import { loadFile } from '../../../src/app/project/cluster-file.ts';
import { silentContext } from '../../support/cli-in-process.ts';
import { screenFaults } from '../../support/screen-rules.ts';
import { faultsOfRun } from './screens.ts';

export class Lab {
  readonly machines: Machines;
  readonly witness: Witness;
  readonly vm: Vm;
  readonly application: Application;
  readonly #backend: Backend;
  /** Adds a line to the scenario's transcript. */
  readonly log: (line: string) => void;
  readonly #runs: Run[] = [];
  readonly #audits: Promise<readonly string[]>[] = [];
  readonly #screenChecks: Promise<readonly string[]>[] = [];
  #running = 0;
  #runsAskedForReverts = 0;

  constructor(backend: Backend, log: (line: string) => void) {
    this.witness = backend.witness;
    this.vm = backend.vm;
    this.#backend = backend;
    this.log = log;
    const { real, machines } = backend;

    // A machine on disks is too slow for the application, and as a worker it has no Services.
    const hasServices = real !== undefined && isAllContainers(this.file);
    this.application = new Application(hasServices ? new ApplicationClient(real) : undefined, log);
    this.machines = {
      start: (node, talos) => machines.start(machineOf(node), talos),
      stop: (node) => this.#beforeFault().then(() => machines.stop(machineOf(node))),
      erase: async (node, volumes) => {
        await this.#beforeFault();
        if (node === this.application.pinnedTo && volumes.includes('EPHEMERAL')) this.application.allow('lost-file');
        await machines.erase(machineOf(node), volumes);
      },
    };
  }

  async #beforeFault(): Promise<void> {
    if (this.#running === 0) await this.application.checkIfDue();
    this.application.allow('outage');
  }

  /** Commands run in it. */
  get folder(): string {
    return this.#backend.folder;
  }

  /** A copy of what cluster.yaml says now. */
  get file(): ClusterFile {
    return parse(readFileSync(join(this.#backend.folder, 'cluster.yaml'), 'utf8'));
  }

  /** For a scenario that `isRealOnly`. */
  get real(): NonNullable<Backend['real']> {
    if (this.#backend.real === undefined) throw new Error('this scenario needs the real cluster');
    return this.#backend.real;
  }

  get site(): Site {
    if (this.#backend.site === undefined) throw new Error('these machines cannot change their network');
    return this.#backend.site;
  }

  get isReal(): boolean {
    return this.#backend.real !== undefined;
  }

  get hasControllers(): Controllers {
    return this.#backend.real?.hasControllers ?? false;
  }

  get vmFirmware(): Firmware {
    return this.#backend.real?.vm.kind.firmware ?? 'uefi';
  }

  get nodes(): readonly string[] {
    return Object.keys(this.file.nodes).sort();
  }

  get controlPlanes(): readonly string[] {
    const { nodes } = this.file;
    return this.nodes.filter((node) => nodes[node]?.['role'] === 'controlplane');
  }

  /** Writes the file, or `base`, with a change. */
  edit(change: (file: ClusterFile) => unknown, base: ClusterFile = this.file): void {
    const file = structuredClone(base);
    change(file);
    this.write(file);
  }

  write(file: ClusterFile): void {
    this.writeFile('cluster.yaml', stringify(file));
  }

  /** `name` is below the folder in which commands run; their home is `home`. */
  writeFile(name: string, text: string): void {
    const path = join(this.#backend.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  removeFiles(...names: readonly string[]): void {
    for (const name of names) rmSync(join(this.#backend.folder, name));
  }

  readFile(name: string): string {
    return readFileSync(join(this.#backend.folder, name), 'utf8');
  }

  /** After a rotation of a CA: the witness gets credentials from the present bundle. */
  async renewCredentials(): Promise<void> {
    for (const command of ['talosconfig', 'kubeconfig']) await this.ichor(`${command} --replace`);
    await this.witness.renew?.();
  }

  /** The control planes go before the virtual machine, so that CoreDNS runs on them: pods of that machine reach no Service. */
  async bringUp(): Promise<Outcome> {
    if (this.file.nodes[VM.name]?.['role'] === 'worker')
      await this.ichor(`apply --yes --node ${this.controlPlanes.join(',')}`);
    return this.ichor('apply --yes');
  }

  /** Starts blank machines, and lists them in the file. */
  async addNodes(...nodes: readonly string[]): Promise<void> {
    await Promise.all(nodes.map((node) => this.machines.start(node)));
    this.edit((file) => nodes.forEach((node) => (file.nodes[node] = nodeEntry(node))));
  }

  /** Commands run another build of Ichor during `work`. */
  async withProgram(script: string, work: () => Promise<void>): Promise<void> {
    const { useProgram } = this.#backend;
    if (useProgram === undefined) throw new Error('this scenario needs the real cluster');
    useProgram(script);
    await work().finally(() => useProgram(undefined));
  }

  /** `words` as typed after `ichor`, without quotes. Another `computer` has its own lock and journal. */
  start(words: string, computer?: string): Run {
    const run = startRun(this.#backend, words.trim().split(/ +/), this.log, computer);
    this.#runs.push(run);
    const audit = this.#audit(run, words);
    this.#audits.push(audit);
    if (!this.isReal) this.#screenChecks.push(this.#checkScreens(run));
    return { ...run, ended: Promise.all([audit, this.#watch(run, words)]).then(() => run.ended) };
  }

  async #watch({ ended }: Run, words: string): Promise<void> {
    if (!this.isReal) return;

    const [command = ''] = words.trim().split(' ');
    if (command === 'status' && (await ended).code === 0) await this.application.confirmHealthy();
    if (!isOperation(words)) return;

    const entries = existsSync(join(this.#backend.folder, 'cluster.yaml')) ? Object.values(this.file.nodes) : [];
    const addresses = entries.map(({ address }) => String(address)).filter((address) => isIPv4(address));
    await this.application.watch(command, ended, addresses);
  }

  /** What the runs since the last call have changed in a config, although their plans did not show it. */
  async takeUnplanned(): Promise<readonly string[]> {
    return (await Promise.all(this.#audits.splice(0))).flat();
  }

  /** The rules of `screen-rules.ts` that the commands since the last call have broken. Only simulated runs are looked at. */
  async takeScreenFaults(): Promise<readonly string[]> {
    return [...new Set((await Promise.all(this.#screenChecks.splice(0))).flat())];
  }

  async #checkScreens({ ended }: Run): Promise<readonly string[]> {
    // The file is read now, since the scenario may edit it before the command ends.
    const loading = loadFile(silentContext(this.folder).context).catch(() => undefined);
    const [{ text, events }, loaded] = await Promise.all([ended, loading]);
    if (events.length === 0) return screenFaults({ text });

    return loaded?.cluster === undefined ? [] : faultsOfRun(loaded.cluster, events);
  }

  /** The lines about reverts that the runs since the last call have printed. */
  takeReverts(): readonly string[] {
    const runs = this.#runs.slice(this.#runsAskedForReverts);
    this.#runsAskedForReverts = this.#runs.length;

    return runs.flatMap((run) => run.said().match(/^.*revert the step.*$/gm) ?? []);
  }

  /** Runs that overlap are not judged, since a change may come from either. */
  async #audit(run: Run, words: string): Promise<readonly string[]> {
    if (!isOperation(words)) return [];

    const isAlone = this.#running === 0;
    const count = this.#audits.length + 1;
    this.#running += 1;
    const nodes = existsSync(join(this.#backend.folder, 'cluster.yaml')) ? this.nodes : [];
    const [before, { events, code }] = await Promise.all([storedConfigs(this.witness, nodes), run.ended]);
    this.#running -= 1;

    // A killed run may leave a temporary change, such as a VIP that it has taken off a node.
    if (!isAlone || code === null || code === 130) return [];

    const after = await storedConfigs(this.witness, [...before.keys()]);
    return this.#audits.length === count ? unplannedChanges(before, after, events) : [];
  }

  /** Runs a command to its end, which must have this exit code. */
  async ichor(words: string, code = 0): Promise<Outcome> {
    if (isOperation(words) && this.#running === 0) await this.application.checkIfDue();
    const outcome = await this.start(words).ended;
    expect(outcome.code, `exit code of ichor ${words}, which said:\n${outcome.text.slice(-4000)}\n`).toBe(code);
    return outcome;
  }

  /** Restores the file after a failed run that left the nodes as they were. At most that run's closing probe is still due. */
  async revertTo(file: ClusterFile): Promise<void> {
    this.write(file);
    const { events } = await this.ichor('apply --yes');
    const steps = events.flatMap((event) => (event.kind === 'plan' ? event.plan.steps : []));
    expect(steps.filter(({ impact }) => impact !== 'none')).toEqual([]);
  }

  /** Runs a command that cannot succeed until it names the cause, and then presses Ctrl-C. */
  async ichorUntil(words: string, cause: RegExp, withinMs = 180_000): Promise<Outcome> {
    const run = this.start(words);
    await run.says(/run-started/);
    await Promise.race([run.says(cause), this.wait(withinMs)]);
    const outcome = await run.stop();
    expect(cause.test(outcome.text), `${String(cause)} in:\n${outcome.text.slice(-4000)}\n`).toBe(true);
    expect(outcome.code, `exit code of ichor ${words}`).not.toBe(0);

    return outcome;
  }

  /** In the cluster's time, which passes faster on the simulator. */
  wait(ms: number): Promise<void> {
    return this.#backend.wait(ms);
  }

  /** For what Kubernetes does by itself. What Ichor has called done is checked at once. */
  async eventually(check: () => Promise<unknown>, withinMs = 120_000): Promise<void> {
    for (let leftMs = withinMs; ; leftMs -= 2_000) {
      try {
        await check();
        return;
      } catch (reason) {
        if (leftMs <= 0) throw reason;
      }
      await this.wait(2_000);
    }
  }

  /** Only real nodes have consoles. */
  saveConsoles(folder: string): void {
    if (this.#backend.real !== undefined) cpSync(join(this.#backend.folder, 'nodes'), folder, { recursive: true });
  }

  async killCommands(): Promise<void> {
    await Promise.all(this.#runs.map((run) => run.stop('SIGKILL')));
  }

  async close(): Promise<void> {
    await this.killCommands();
    await this.#backend.close();
  }
}

function isOperation(words: string): boolean {
  return hasEvents(words.trim().split(/ +/));
}

function isAllContainers(file: ClusterFile): boolean {
  return Object.values(file.nodes).every(({ platform = file['platform'] }) => platform === 'container');
}
