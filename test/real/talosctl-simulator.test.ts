/** The real talosctl against simulated machines that have their own addresses in a network namespace. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { COMPONENT_ORDER } from '../../src/lifecycle/kubernetes-upgrade/upgrade-order.ts';
import type { MachineSummary } from '../../src/sim/simulation.ts';
import { howToBuild, noteSkip, real } from '../support/real.ts';
import {
  makeCluster,
  makeConfig,
  makeMachine,
  talosCredentials,
  type TestCluster,
} from '../contract/sim/sim-support.ts';

const VIP = '10.0.4.100';
const SCHEMATIC = '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba';
const canMakeNamespace = spawnSync('unshare', ['-rn', 'ip', 'link', 'set', 'lo', 'up']).status === 0;

interface Ran {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** The child in its namespace. */
class Namespace {
  readonly #child: ChildProcess;
  readonly #waiting = new Map<number, (value: unknown) => void>();
  #next = 1;
  readonly ready: Promise<void>;

  constructor(script: string, setup: unknown) {
    this.#child = spawn('unshare', ['-rn', process.execPath, script, JSON.stringify(setup)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const { stdout } = this.#child;
    if (stdout === null) throw new Error('no stdout');

    this.ready = new Promise((resolve, reject) => {
      this.#child.once('exit', (code) => reject(new Error(`the namespace ended with ${code}`)));
      createInterface({ input: stdout }).on('line', (line) => {
        const message: { readonly ready?: boolean; readonly id?: number; readonly value?: unknown } = JSON.parse(line);
        if (message.ready === true) resolve();
        if (message.id !== undefined) this.#waiting.get(message.id)?.(message.value);
      });
    });
  }

  run(...command: readonly string[]): Promise<Ran> {
    return this.#ask<Ran>({ kind: 'run', command });
  }

  inspect(): Promise<readonly MachineSummary[]> {
    return this.#ask<readonly MachineSummary[]>({ kind: 'inspect' });
  }

  /** Asks again and again; the machines are told of nothing else. */
  async until(condition: (machines: readonly MachineSummary[]) => boolean): Promise<void> {
    for (let machines = await this.inspect(); !condition(machines); machines = await this.inspect()) {
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  close(): void {
    this.#child.stdin?.end();
  }

  #ask<T>(request: Readonly<Record<string, unknown>>): Promise<T> {
    const id = this.#next;
    this.#next += 1;

    return new Promise((resolve) => {
      this.#waiting.set(id, (value) => {
        this.#waiting.delete(id);
        resolve(JSON.parse(JSON.stringify(value)));
      });
      this.#child.stdin?.write(`${JSON.stringify({ ...request, id })}\n`);
    });
  }
}

/** Which talosctl speaks to machines of which Talos. */
const PAIRS = [
  ['talosctl-1.13.9', 'v1.13.9'],
  ['talosctl-1.14.1', 'v1.14.1'],
] as const;

for (const [program, talos] of PAIRS) {
  const path = real(program);
  const why = !canMakeNamespace
    ? 'no network namespace can be made here'
    : path === undefined
      ? howToBuild(program)
      : '';
  if (!canMakeNamespace)
    noteSkip('no network namespace can be made here: run as root, or allow unprivileged user namespaces');
  describe.skipIf(why !== '')(
    `${program} against simulated machines of ${talos}${why === '' ? '' : ` (${why})`}`,
    () => {
      suite(path ?? '', talos);
    },
  );
}

function suite(talosctl: string, talos: string): void {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-talosctl-'));
  const talosconfig = join(folder, 'talosconfig');
  let cluster: TestCluster;
  let space: Namespace;

  beforeAll(async () => {
    cluster = await makeCluster(`https://${VIP}:6443`);
    const admin = await talosCredentials(cluster);
    const encode = (text: string): string => Buffer.from(text).toString('base64');
    writeFileSync(
      talosconfig,
      stringify({
        context: 'test',
        contexts: {
          test: {
            endpoints: ['10.0.4.101'],
            ca: encode(admin.caPem),
            crt: encode(admin.certPem),
            key: encode(admin.keyPem),
          },
        },
      }),
    );
    for (const index of [1, 2, 3]) writeFileSync(join(folder, `cp-${index}.yaml`), config(index));
    const addresses = [1, 2, 3].flatMap((index) => [firstAddress(index), `10.0.4.10${index}`]);
    space = new Namespace(join(import.meta.dirname, 'talosctl-namespace.ts'), {
      machines: [1, 2, 3].map((index) =>
        makeMachine(index, {
          talos,
          addresses: [{ kind: 'dhcp', ip: firstAddress(index), prefix: 24, gateway: '10.0.4.1' }],
        }),
      ),
      addresses: [...new Set([...addresses, VIP])],
      speed: 60,
      // talosctl of 1.13 comes back to a rebooting node after a second or two of its own and sees only what happens from then on.
      latencies: { kernel: 100_000, kubelet: 200_000 },
    });
    await space.ready;
    await space.until((machines) => machines.every((machine) => machine.stage === 'maintenance'));
  });

  afterAll(() => {
    space.close();
    rmSync(folder, { recursive: true, force: true });
  });

  /** The third keeps its lease for good, so that talosctl finds it again after a reset. */
  function firstAddress(index: number): string {
    return index === 3 ? '10.0.4.103' : `10.0.4.15${index}`;
  }

  function config(index: number): string {
    return makeConfig(cluster, {
      role: 'controlplane',
      hostname: `cp-${index}`,
      mac: `00:23:24:00:00:0${index}`,
      vip: VIP,
      installer: `factory.talos.dev/metal-installer/${SCHEMATIC}:${talos}`,
      ...(index === 3 ? {} : { address: `10.0.4.10${index}` }),
    });
  }

  async function ask(...args: readonly string[]): Promise<string> {
    const ran = await space.run(talosctl, '--talosconfig', talosconfig, ...args);
    if (ran.code !== 0)
      throw new Error(`talosctl ${args.join(' ')} ended with ${ran.code}:\n${ran.stdout}${ran.stderr}`);
    return ran.stdout + ran.stderr;
  }

  it('reads a machine in maintenance: version, disks, links', async () => {
    expect(await ask('-n', '10.0.4.151', 'version', '--insecure')).toContain(talos);
    expect(await ask('-n', '10.0.4.151', 'get', 'disks', '--insecure')).toMatch(/sda/);
    expect(await ask('-n', '10.0.4.151', 'get', 'links', '--insecure')).toMatch(/00:23:24:00:00:01/);
  });

  it('applies a config in maintenance, dry run first', async () => {
    const dry = await ask(
      '-n',
      '10.0.4.151',
      'apply-config',
      '--insecure',
      '--dry-run',
      '-f',
      join(folder, 'cp-1.yaml'),
    );
    expect(dry).toContain('Dry run summary:');
    expect((await space.inspect())[0]?.stage).toBe('maintenance');

    for (const index of [1, 2, 3])
      await ask('-n', firstAddress(index), 'apply-config', '--insecure', '-f', join(folder, `cp-${index}.yaml`));

    await space.until((machines) => machines.every((machine) => machine.etcd === 'waiting'));
  });

  it('bootstraps, and all three become voters', async () => {
    await ask('-n', '10.0.4.101', 'bootstrap');
    await space.until((machines) => machines.every((machine) => machine.isVoter && machine.ready));

    const members = await ask('-n', '10.0.4.101', 'etcd', 'members');

    for (const name of ['cp-1', 'cp-2', 'cp-3']) expect(members).toContain(name);
    expect(members).not.toContain('true');
  });

  it('says that all is well in `health`, run on the server', async () => {
    const text = await ask('-n', '10.0.4.101', 'health', '--wait-timeout', '2m');

    expect(text).toContain('waiting for all k8s nodes to report schedulable: OK');
  });

  it('says so as well when talosctl judges by itself, from typed resources and the Kubernetes API', async () => {
    const text = await ask('-n', '10.0.4.101', 'health', '--server=false', '--wait-timeout', '1m');

    expect(text).toContain('waiting for all nodes to finish boot sequence: OK');
    expect(text).toContain('waiting for all k8s nodes to report schedulable: OK');
  });

  it('upgrades Kubernetes in the order in which Ichor plans it, from the lowest version that runs', async () => {
    const text = await ask('-n', '10.0.4.101', 'upgrade-k8s', '--to', '1.36.4', '--dry-run');

    expect(text).toContain('automatically detected the lowest Kubernetes version 1.36.3');
    expect([...text.matchAll(/^updating "?([a-z-]+)"? to version/gm)].map(([, part]) => part)).toEqual(COMPONENT_ORDER);
    expect(text.match(/update kube-apiserver: v?1\.36\.3 -> 1\.36\.4/g)).toHaveLength(3);
    expect(text).toMatch(/updating manifests \(dry run\)\n[^]*DaemonSet\/kube-system\/kube-proxy/);
  });

  it('shows the log of every container that it lists', async () => {
    const listed = await ask('-n', '10.0.4.101', 'containers', '-k');
    const [id = ''] = /kube-system\/kube-apiserver\S+/.exec(listed) ?? [];

    expect(await ask('-n', '10.0.4.101', 'logs', '-k', id)).toContain('kube-apiserver');
  });

  it('gets resources by their short names', async () => {
    const members = await ask('-n', '10.0.4.101', 'get', 'members');
    expect(members).toMatch(/cp-1[\s\S]*cp-2[\s\S]*cp-3/);
    expect(await ask('-n', '10.0.4.102', 'get', 'machinestatus', '-o', 'yaml')).toContain('stage: running');
    expect(await ask('-n', '10.0.4.102', 'get', 'svc')).toMatch(/etcd/);
    expect(await ask('-n', '10.0.4.102', 'get', 'services')).toMatch(/kubelet/);
    expect(await ask('-n', '10.0.4.102', 'get', 'disks')).toMatch(/sda/);
    expect(await ask('-n', '10.0.4.102', 'get', 'links')).toMatch(/eth0/);
    expect(await ask('-n', '10.0.4.102', 'get', 'addresses')).toMatch(/10\.0\.4\.102\/24/);
    expect(await ask('-n', '10.0.4.102', 'get', 'extensions')).toMatch(/schematic/);
    expect(await ask('-n', '10.0.4.102', 'get', 'mc', '-o', 'yaml')).toContain('clusterName');
  });

  it('lists services and shows events of several nodes', async () => {
    // Answers of several nodes come in any order (FINDINGS 1.7).
    const services = await ask('-n', '10.0.4.101,10.0.4.102', 'service');
    expect(services).toMatch(/^10\.0\.4\.101\s+kubelet\s+Running/m);
    expect(services).toMatch(/^10\.0\.4\.102\s+kubelet\s+Running/m);
    expect(await ask('-n', '10.0.4.101', 'service', 'kubelet')).toMatch(/HEALTH\s+OK/);

    const events = await space.run(
      'timeout',
      '3',
      talosctl,
      '--talosconfig',
      talosconfig,
      '-n',
      '10.0.4.101',
      'events',
      '--tail',
      '-1',
    );
    expect(events.stdout).toMatch(/machine\.ServiceStateEvent|ServiceStateEvent/);
  });

  it('fetches a kubeconfig with which the API server answers', async () => {
    const path = join(folder, 'kubeconfig');
    await ask('-n', '10.0.4.101', 'kubeconfig', path);

    expect(readFileSync(path, 'utf8')).toContain(`https://${VIP}:6443`);
    const kubectl = await space.run(
      'sh',
      '-c',
      `command -v kubectl >/dev/null || exit 77; kubectl --kubeconfig ${path} get nodes -o name`,
    );
    if (kubectl.code !== 77) expect(kubectl.stdout).toMatch(/node\/cp-1\nnode\/cp-2\nnode\/cp-3/);
  });

  it('applies a config on a configured node, dry run first', async () => {
    writeFileSync(join(folder, 'changed.yaml'), config(1).replace('certSANs: []', 'certSANs: [talos.test]'));

    const dry = await ask('-n', '10.0.4.101', 'apply-config', '--dry-run', '-f', join(folder, 'changed.yaml'));
    expect(dry).toContain('+  certSANs: [talos.test]');
    expect(await ask('-n', '10.0.4.101', 'apply-config', '-f', join(folder, 'changed.yaml'))).toContain(
      'Applied configuration without a reboot',
    );
  });

  it('reboots a node and waits until it is back', async () => {
    const before = (await space.inspect())[1]?.bootId;

    await ask('-n', '10.0.4.102', 'reboot', '--wait', '--timeout', '1m');

    expect((await space.inspect())[1]?.bootId).not.toBe(before);
  });

  it('resets a node back to maintenance', async () => {
    await space.until((machines) => machines.every((machine) => machine.isVoter && machine.ready));

    await ask(
      '-n',
      '10.0.4.103',
      'reset',
      '--graceful',
      '--reboot',
      '--system-labels-to-wipe',
      'STATE',
      '--system-labels-to-wipe',
      'EPHEMERAL',
      '--wait',
      '--timeout',
      '1m',
    );

    await space.until((machines) => machines[2]?.stage === 'maintenance');
    expect(await ask('-n', '10.0.4.101', 'etcd', 'members')).not.toContain('cp-3');
  });
}
