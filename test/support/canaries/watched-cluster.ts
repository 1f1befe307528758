/**
 * A simulated cluster on which each command is followed by a search for canaries: in its output, in the files that it wrote, and in
 * Kubernetes. Ichor takes the machines for real ones, so it resolves references, which it never does for a rehearsal.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { stringify } from 'yaml';
import { isRecord } from '../../../src/base/record.ts';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { secretValuesOf } from '../../../src/secrets/redact.ts';
import { servedKinds } from '../../../src/sim/cluster/custom-kinds.ts';
import { readActiveMachineConfig } from '../../../src/talos-api/resources/machine-config.ts';
import { runOnSimulation } from '../../talos/lab/simulated-command.ts';
import { fileOf } from '../cluster-shape.ts';
import { operatorShell } from '../operator-shell.ts';
import type { Canary } from './planting.ts';
import { findCanaries, type Audience, type Sighting } from './search.ts';

export const NODE = 'cp-1';

export interface Outage {
  readonly isWithoutKubernetes?: boolean;
  /** No reference can be resolved. */
  readonly isWithoutReferences?: boolean;
  /** Ichor knows that the machines are simulated, and uses samples in place of references. */
  readonly isRehearsal?: boolean;
}

export interface CommandOutcome {
  readonly code: number | null;
  readonly output: string;
}

export type WatchedCluster = Awaited<ReturnType<typeof watchedCluster>>;

/** The parts of Kubernetes objects that Talos and the kubelet make from a machine config, because the config asks for them. */
const ASKED_FOR = [
  /^Node\/\S+ (?:metadata\.(?:name|(?:labels|annotations)\.(?!ichor))|spec\.taints|status\.addresses)/,
  /^Lease\/cnry\w+ /,
  /^Pod\/\S+ spec\.nodeName/,
  /^Pod\/kube-(?:apiserver|controller-manager|scheduler)-/,
  /^DaemonSet\/kube-(?:proxy|flannel) spec\./,
  /^ConfigMap\/asked-for /,
];

/** The references lead into this folder. */
const REFERENCES = 'references';

export async function watchedCluster(talos: string) {
  const network = { subnet: '10.5.0.0/24', gateway: '10.5.0.1', vip: '10.5.0.10' };
  const nodes = { [NODE]: { address: '10.5.0.11' } };
  let plainFile = `${fileOf({ controlPlanes: 1, talos, network, nodes })}scheduling: true\n`;
  const { folder, simulation, witness, fetchImages } = await operatorShell(plainFile);
  const sightings: Sighting[] = [];
  const bundleSecrets = secretValuesOf(parseBundle(readFileSync(join(folder, 'secrets.yaml'), 'utf8')));
  const placesWithBundleSecrets: string[] = [];
  const searched = new Map<string, string>();

  /** The requests that the latest command sent to Kubernetes. */
  const requests: string[] = [];
  let env: Record<string, string> = {};
  let stage = 'bring-up';
  let hasVariables = false;

  /** False once values have reached the node without Ichor, which therefore has no digest of them. */
  let areValuesRecorded = true;

  /** Searches each content only once. */
  function search(content: string | Buffer, place: string, audience: Audience, command: string): readonly Sighting[] {
    const text = content.toString('latin1');
    if (searched.get(place) === text) return [];

    searched.set(place, text);
    if (bundleSecrets.some((secret) => text.includes(secret))) placesWithBundleSecrets.push(`${place} (${stage})`);

    return findCanaries(content, { place, audience, occasion: `${stage}: ichor ${command}` });
  }

  function searchFiles(command: string): void {
    for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
      const path = relative(folder, join(entry.parentPath, entry.name));
      if (!entry.isFile() || path.startsWith(REFERENCES)) continue;

      sightings.push(...search(readFileSync(join(folder, path)), `the file ${path}`, audienceOfFile(path), command));
    }
  }

  async function searchKubernetes(command: string): Promise<void> {
    const kinds = Object.values(simulation.world().clusters).flatMap((cluster) =>
      servedKinds(cluster, simulation.clock.now()),
    );

    for (const { apiVersion, plural, kind } of kinds.filter((served) => served.kind !== 'Secret')) {
      const list: unknown = await witness.get(`${apiVersion === 'v1' ? '/api' : '/apis'}/${apiVersion}/${plural}`);

      for (const object of isRecord(list) && Array.isArray(list['items']) ? list['items'] : [])
        for (const [path, text] of leaves(object, '')) {
          const part = `${kind}/${object.metadata.name} ${path}`;
          if (!ASKED_FOR.some((pattern) => pattern.test(part))) sightings.push(...search(text, part, 'other', command));
        }
    }
  }

  /** Writes one of the user's own files, which is searched only if Ichor changes it. */
  function write(path: string, text: string): void {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: 0o600 });
    searched.set(`the file ${path}`, Buffer.from(text).toString('latin1'));
  }

  async function runUnwatched(command: string, outage: Outage = {}): Promise<CommandOutcome> {
    const lines: string[] = [];
    const hidden = outage.isWithoutReferences === true ? takeReferencesAway(folder) : new Map<string, string>();

    const code = await runOnSimulation(command.split(' '), {
      simulation,
      folder,
      fetchImages,
      looksReal: outage.isRehearsal !== true,
      isWithoutKubernetes: outage.isWithoutKubernetes,
      env: outage.isWithoutReferences === true ? {} : env,
      onRequest: (request) => void (outage.isWithoutKubernetes === true || requests.push(request)),
      onLine: (line) => void lines.push(line),
    }).ended;

    for (const [path, text] of hidden) write(path, text);

    return { code, output: lines.join('\n') };
  }

  async function run(command: string, outage: Outage = {}): Promise<CommandOutcome> {
    requests.length = 0;
    const outcome = await runUnwatched(command, outage);
    const shortCommand = command.replace(/ --confirm .*/, '');
    const described = [
      shortCommand,
      ...(outage.isWithoutReferences === true ? ['without the references'] : []),
      ...(outage.isWithoutKubernetes === true ? ['without Kubernetes'] : []),
    ].join(', ');

    const hasReferences = hasVariables && !command.includes('--talosconfig');
    const hasRecord = areValuesRecorded && outage.isWithoutKubernetes !== true;
    const found = search(outcome.output, `the output of ${shortCommand}`, audienceOfOutput(command), described);
    sightings.push(...found.map((sighting) => ({ ...sighting, isPrintedUnknowingly: !hasReferences && !hasRecord })));
    searchFiles(described);
    if (requests.some((request) => !request.startsWith('GET '))) await searchKubernetes(described);

    return outcome;
  }

  function settle(): Promise<void> {
    return new Promise((resolve) => simulation.clock.setTimer(5 * 60_000, resolve));
  }

  // Ichor encrypts its etcd snapshots for the keys of the bundle.
  await runUnwatched('secrets encrypt secrets.yaml');

  return {
    folder,
    sightings,
    placesWithBundleSecrets,
    run,
    write,

    beginStage(name: string): void {
      stage = name;
    },

    /** Changes the Talos version in the cluster file. */
    setTalos(version: string): void {
      const withVersion = (text: string): string => text.replace(/^talos: .*/m, `talos: ${version}`);

      plainFile = withVersion(plainFile);
      write('cluster.yaml', withVersion(readFileSync(join(folder, 'cluster.yaml'), 'utf8')));
    },

    /** Rewrites the cluster file with these further keys. */
    writeClusterFile(keys: object): void {
      hasVariables = Object.keys(keys).length > 0;
      write('cluster.yaml', plainFile + (Object.keys(keys).length === 0 ? '' : stringify(keys, { lineWidth: 0 })));
    },

    /** Stores each value behind a reference, using all kinds in turn, and returns the references by variable. */
    async storeReferences(canaries: readonly Canary[]): Promise<Record<string, object>> {
      env = Object.fromEntries(canaries.map(({ variable, value }) => [variable, value]));

      for (const { variable, value } of canaries) write(`${REFERENCES}/${variable}.txt`, `${value}\n`);
      write(`${REFERENCES}/values.sops.yaml`, stringify(env));
      await runUnwatched(`secrets encrypt ${REFERENCES}/values.sops.yaml`);

      return Object.fromEntries(canaries.map(({ variable }, index) => [variable, referenceTo(variable, index)]));
    },

    activeConfig: () => witness.ask(NODE, async (session) => (await readActiveMachineConfig(session))?.text ?? ''),

    /** Sends a config as `talosctl apply-config` does, and gives the node time to act on it. */
    async applyByHand(config: string): Promise<void> {
      areValuesRecorded = false;
      await witness.ask(NODE, (session) => session.applyConfiguration({ config, mode: 'auto' }));
      await settle();

      // Talos 1.14 loses its kubelet if one config restarts both the kubelet and containerd.
      if (simulation.view(NODE).run?.services.kubelet?.state !== 'Failed') return;

      simulation.fault(NODE, { kind: 'restart' });
      await settle();
    },
  };
}

/** An `exec` reference starts a process in each command, so only a few variables use one. */
function referenceTo(variable: string, index: number): object {
  const file = `${REFERENCES}/${variable}.txt`;
  if (index % 100 === 3) return { exec: ['/bin/cat', file] };

  return [{ env: variable }, { file }, { sops: `${REFERENCES}/values.sops.yaml#${variable}` }][index % 3] ?? {};
}

/** Removes the files that references name, and returns their contents by path. */
function takeReferencesAway(folder: string): ReadonlyMap<string, string> {
  const paths = readdirSync(join(folder, REFERENCES)).map((name) => `${REFERENCES}/${name}`);
  const contents = new Map(paths.map((path) => [path, readFileSync(join(folder, path), 'utf8')]));

  for (const path of paths) rmSync(join(folder, path));

  return contents;
}

function audienceOfOutput(command: string): Audience {
  if (command.startsWith('import')) return 'cluster file';

  return command.includes('--talosconfig') ? 'other' : 'review';
}

function audienceOfFile(path: string): Audience {
  if (path === 'cluster.yaml' || path.startsWith('imported')) return 'cluster file';

  return path === 'plan.json' ? 'review' : 'other';
}

/** Each key and each text of an object, with its path. */
function leaves(value: unknown, path: string): readonly (readonly [string, string])[] {
  if (typeof value !== 'object' || value === null) return [[path, `${path}: ${String(value)}`]];

  return Object.entries(value).flatMap(([key, inner]) => leaves(inner, path === '' ? key : `${path}.${key}`));
}
