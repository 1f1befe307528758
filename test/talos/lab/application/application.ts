/**
 * The witness application, which judges an operation as a user does. It knows which harm a plan has announced or a scenario has caused, and
 * fails on any other. Without a client, as on the simulator, it does nothing.
 */
import { setTimeout as wait } from 'node:timers/promises';
import type { Outcome } from '../run.ts';
import { announcedHarm, keepsCluster, type Harm } from './announcements.ts';
import type { ApplicationClient, ReadyNode } from './client.ts';
import { outagesIn, sampleUntil } from './outages.ts';

export class Application {
  readonly #client: ApplicationClient | undefined;
  readonly #log: (line: string) => void;
  readonly #allowed = new Set<Harm>();
  readonly #outages: string[] = [];
  #nodes: readonly ReadyNode[] = [];
  #pinnedTo: string | undefined;
  #isDue = false;
  #checksItself = true;

  constructor(client: ApplicationClient | undefined, log: (line: string) => void) {
    this.#client = client;
    this.#log = log;
  }

  /** The Node that has the file; undefined until the application is deployed. */
  get pinnedTo(): string | undefined {
    return this.#pinnedTo;
  }

  /** The scenario causes this harm on purpose. That holds until the next check, which replaces what may be lost. */
  allow(...harm: readonly Harm[]): void {
    for (const one of harm) this.#allowed.add(one);
    this.#isDue = false;
  }

  /** Deploys the application if it is new. Rejects if it does not work now, or has suffered unannounced harm since the last check. */
  async check(): Promise<void> {
    const client = this.#client;
    if (client === undefined) return;

    const start = Date.now();
    const outages = this.#outages.splice(0);
    this.#isDue = false;
    this.#nodes = await client.readyNodes();
    await this.#prepare(client);
    await client.expectNewService(this.#nodes);
    await Promise.all([client.expectFile(), client.expectToken(this.#nodes), client.expectPage(this.#nodes)]);
    this.#allowed.clear();
    if (outages.length > 0) throw new Error(`witness: an outage that no plan announced:\n${outages.join('\n')}`);

    this.#log(`witness: the application works, and has its data (${Math.round((Date.now() - start) / 1_000)} s)`);
  }

  /** `check` is content with one node that serves the page. After a move, each must serve it at its present address. */
  async checkNodePorts(): Promise<void> {
    const client = this.#client;
    if (client === undefined) return;
    for (const node of await client.readyNodes()) await client.expectPage([node]);
  }

  /** Changes the pinned pod's selector, as a user does for a rename. The next check expects the file on that Node. */
  async pinTo(node: string): Promise<void> {
    if (this.#client === undefined) return;
    await this.checkIfDue();
    await this.#client.pinTo(node);
    this.#pinnedTo = node;
  }

  /** A scenario that makes faults is checked only at its end, and where it asks. */
  async beginScenario({
    isBlank,
    makesFaults,
  }: {
    readonly isBlank: boolean;
    readonly makesFaults: boolean;
  }): Promise<void> {
    if (!isBlank && this.#pinnedTo === undefined) await this.check();
    this.#checksItself = !makesFaults;
    if (makesFaults) this.allow('outage');
  }

  /** The check of an operation waits until the next one, so that the scenario's own assertions see the cluster at once. */
  async checkIfDue(): Promise<void> {
    if (this.#isDue && this.#checksItself) await this.check();
  }

  /** `ichor status` has said "healthy", which nothing excuses while Services or DNS are broken. */
  async confirmHealthy(): Promise<void> {
    if (this.#client === undefined || this.#pinnedTo === undefined || this.#allowed.has('lost-objects')) return;
    await this.#client.expectNewService(await this.#client.readyNodes()).catch((cause: unknown) => {
      throw new Error(`ichor status said "healthy", but ${String(cause)}`, { cause });
    });
  }

  /** Watches the application until a command ends. `planned` has the addresses that nodes may get meanwhile. */
  async watch(command: string, ended: Promise<Outcome>, planned: readonly string[]): Promise<void> {
    const client = this.#client;
    if (client === undefined) return;

    const known = this.#nodes.map(({ address }) => address);
    const samples = await sampleUntil(ended, {
      addresses: this.#pinnedTo === undefined ? [] : [...new Set([...known, ...planned])],
      request: (address) => client.request(address),
      pause: () => wait(2_000, undefined, { ref: false }),
    });
    const outcome = await ended;
    if (!outcome.events.some(({ kind }) => kind === 'step-started')) return;

    this.allow(...announcedHarm(outcome, this.#pinnedTo));
    this.#isDue = outcome.code === 0 && keepsCluster(command, outcome);

    for (const outage of outagesIn(samples)) {
      this.#log(`witness: ${outage}`);
      if (!this.#allowed.has('outage')) this.#outages.push(`during ichor ${command}, ${outage}`);
    }
  }

  /** Creates only what is new or was allowed to be lost, and waits for the pods. */
  async #prepare(client: ApplicationClient): Promise<void> {
    const isNew = this.#pinnedTo === undefined || this.#allowed.has('lost-objects');
    const needsFile = this.#pinnedTo === undefined || this.#allowed.has('lost-file');
    if (isNew) await client.deploy();
    await client.expectSecret();
    if (needsFile) this.#pinnedTo = homeOfFile(this.#nodes);

    // A restore may bring back an earlier selector.
    await client.pinTo(this.#pinnedTo ?? '');
    if (this.#allowed.has('lost-tokens')) await client.restartCaller();
    await client.expectReplicas();
    if (needsFile) await client.writeFile();
  }
}

/** A worker keeps its files through a restore, so it proves more than a control plane. */
function homeOfFile(nodes: readonly ReadyNode[]): string | undefined {
  return (nodes.find(({ name }) => name.startsWith('w-')) ?? nodes[0])?.name;
}
