/** The cluster that a run makes, and its folder: its file, its own secrets, and how far the run has come. */
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fieldsOf, listField } from '../../../src/base/record.ts';
import { readTextFileIfThere } from '../../../src/base/text-file.ts';
import { isContainer } from '../../../src/catalog/platforms.ts';
import type { Survey } from '../../../src/observe/discovery/survey.ts';
import { generateIdentity, recipientOf } from '../../../src/secrets/age.ts';
import { controlPlanes, type NodeSpec } from '../../../src/spec/model.ts';
import { at } from '../shared/fields.ts';
import { followRun, type Operator, type Outcome } from '../shared/run.ts';
import type { Witness } from '../shared/witness.ts';
import { claimedAddresses, renderFile, type TestFile } from './test-file.ts';

/** All that a run uses of the outside. Ichor runs in `folder`, with its home there. */
export interface Surroundings extends Operator {
  readonly folder: string;
  readonly signal: AbortSignal;
  /** The commit and the system, for the report. */
  readonly about: string;
  /** The values of the secrets that the file refers to. */
  readonly secrets: readonly string[];
  /** It has the credentials of the test cluster. */
  witness(addressOf: (node: string) => string): Promise<Witness>;
  /** Of a machine in maintenance mode. */
  survey(address: string): Promise<Survey>;
  isInUse(address: string): Promise<boolean>;
  now(): number;
  wait(ms: number): Promise<void>;
  say(line: string): void;
}

export interface Result {
  readonly state: 'passed' | 'skipped' | 'failed' | 'interrupted';
  /** What the witness saw, or the reason. */
  readonly text: string;
  readonly seconds?: number;
  /** The commit and the system with which it passed. */
  readonly about?: string;
}

export interface Progress {
  /** Each as `NAME=IP+IP`, with all addresses that it takes. */
  readonly nodes: readonly string[];
  readonly results: Record<string, Result>;
  /** These stay in the report, even if a later attempt passes. */
  readonly failures: { readonly scenario: string; readonly text: string }[];
  /** The targets of the upgrades that have begun. */
  readonly versions: { talos?: string; kubernetes?: string };
  readonly hardware: Record<string, string>;
  readonly keepsStack?: boolean;
  /** Set once the revert of the Talos upgrade has begun. */
  isReverted?: boolean;
  backup?: string;
  /** What Ichor's last pod probe said. A command succeeds even if the probe cannot run, or has always failed. */
  probe?: string;
}

export const BOOT_ID = '/proc/sys/kernel/random/boot_id';
export const AGE_KEY = 'home/.config/sops/age/keys.txt';

export class TestCluster {
  readonly file: TestFile;
  readonly outside: Surroundings;
  readonly nodes: readonly NodeSpec[];
  readonly controlPlanes: readonly string[];
  /** The nodes to which Ichor can give another Talos. */
  readonly upgradable: readonly NodeSpec[];
  progress: Progress;
  /** Like `progress.probe`, but only of this run, and not yet redacted. */
  lastProbe: string | undefined;
  #recipient = '';
  readonly #lastLines = new Map<string, string>();

  constructor(file: TestFile, outside: Surroundings) {
    this.file = file;
    this.outside = outside;
    this.nodes = file.cluster.nodes;
    this.controlPlanes = controlPlanes(file.cluster).map(({ name }) => name);
    this.upgradable = this.nodes.filter((node) => !isContainer(node) && node.image.installer === undefined);
    const saved = readTextFileIfThere(this.path('progress.json'));
    this.progress = saved === undefined ? this.noProgress() : JSON.parse(saved);
  }

  noProgress(): Progress {
    const nodes = this.nodes
      .map((node) => `${node.name}=${claimedAddresses(this.file.cluster, node).join('+')}`)
      .sort();
    return { nodes, results: {}, failures: [], versions: {}, hardware: {}, keepsStack: this.file.keepsStack };
  }

  saveProgress(): void {
    writeFileSync(this.path('progress.new'), JSON.stringify(this.progress));
    renameSync(this.path('progress.new'), this.path('progress.json'));
  }

  path(name: string): string {
    return join(this.outside.folder, name);
  }

  get kubernetes(): string {
    return this.progress.versions.kubernetes ?? this.file.cluster.kubernetes;
  }

  talosOf(node: NodeSpec): string {
    const isUpgraded = this.upgradable.includes(node) && this.progress.isReverted !== true;

    return isUpgraded ? (this.progress.versions.talos ?? node.talos) : node.talos;
  }

  /** Keys that exist are never replaced: they may be the only way into the nodes. */
  async prepareFolder(): Promise<void> {
    mkdirSync(dirname(this.path(AGE_KEY)), { recursive: true, mode: 0o700 });
    if (!existsSync(this.path(AGE_KEY)))
      writeFileSync(this.path(AGE_KEY), (await generateIdentity()).identity, { mode: 0o600 });
    this.#recipient = await recipientOf(readFileSync(this.path(AGE_KEY), 'utf8'));
    this.writeFile();
    if (!existsSync(this.path('secrets.yaml')))
      await this.ichor(['secrets', 'generate', '--plaintext', '--talos-version', this.file.cluster.talos]);
    await this.ichor(['talosconfig', '--to', 'talosconfig', '--replace']);
    await this.ichor(['kubeconfig', '--to', 'kubeconfig', '--replace', '--control-planes']);
  }

  /** Writes cluster.yaml with the present versions, and with these patches for every node. */
  writeFile(...patches: readonly object[]): void {
    const { content } = this.file;
    const nodes = this.nodes.map((node) => {
      const entry = fieldsOf(at(content, 'nodes', node.name));
      return [
        node.name,
        { ...entry, talos: this.talosOf(node), patches: [...listField(entry, 'patches'), ...patches] },
      ];
    });
    const [talos] = controlPlanes(this.file.cluster).map((node) => this.talosOf(node));
    const own = { talos, kubernetes: this.kubernetes, backup: { recipients: [this.#recipient] } };
    writeFileSync(this.path('cluster.yaml'), renderFile({ ...content, ...own, nodes: Object.fromEntries(nodes) }));
  }

  /** Runs a command, which must end with one of these exit codes. */
  async ichor(args: readonly string[], codes: readonly number[] = [0]): Promise<Outcome> {
    const { signal } = this.outside;
    signal.throwIfAborted();
    const run = followRun(this.outside, args, (line) => this.#log(line));
    const stop = (): void => void run.stop();
    signal.addEventListener('abort', stop);
    const outcome = await run.ended.finally(() => signal.removeEventListener('abort', stop));
    for (const event of outcome.events)
      if (event.kind === 'step-done' && event.step === 'probe-pods/after') this.lastProbe = event.evidence;
    if (outcome.code !== null && codes.includes(outcome.code)) return outcome;

    const last = [...new Set(outcome.text.split('\n'))].slice(-40).join('\n');
    throw new Error(`\`ichor ${args.join(' ')}\` ended with ${outcome.code ?? 'a signal'}\n${last}`);
  }

  /** Reboots a node, and checks that it alone has booted again. */
  async reboot(witness: Witness, chosen: string): Promise<void> {
    // A container has the boot id of its host, but Talos creates its resources anew at each start.
    const readBoot = async (node: NodeSpec): Promise<string | undefined> =>
      isContainer(node)
        ? (await witness.resources(node.name, 'runtime', 'Versions.runtime.talos.dev'))[0]?.created
        : witness.readFile(node.name, BOOT_ID);
    const before = await Promise.all(this.nodes.map(readBoot));

    await this.ichor(['reboot', chosen, '--yes', '--confirm', `reboot:${chosen}`]);

    const after = await Promise.all(this.nodes.map(readBoot));
    const rebooted = this.nodes.filter((_, index) => before[index] !== after[index]).map(({ name }) => name);
    assert.ok(
      rebooted.join() === chosen,
      `the rebooted node is ${rebooted.join(', ') || 'none'}, and should be ${chosen}`,
    );
  }

  /** Repeats a check for five minutes, since Kubernetes and slow machines report some changes late. */
  async eventually<T>(check: () => Promise<T>): Promise<T> {
    const deadline = this.outside.now() + 300_000;
    for (;;) {
      try {
        return await check();
      } catch (reason) {
        if (this.outside.signal.aborted || this.outside.now() > deadline) throw reason;
      }
      await this.outside.wait(15_000);
    }
  }

  #log(line: string): void {
    appendFileSync(this.path('transcript.log'), `${new Date(this.outside.now()).toISOString()} ${line}\n`);
    const node = /^(\S+) step-(?:started|waiting|failed): /.exec(line)?.[1];
    if (node === undefined || this.#lastLines.get(node) === line) return;
    this.#lastLines.set(node, line);
    this.outside.say(`  ${line}`);
  }
}
