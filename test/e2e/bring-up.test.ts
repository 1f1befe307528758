import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { Sandbox, startSimulator } from '../support/cli.ts';

const SPEC = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], timeservers: [time.cloudflare.com], vip: 10.0.4.100 }
scheduling: true
labels: { node.kubernetes.io/exclude-from-external-load-balancers: null }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S6Z1 } } }
  cp-2: { role: controlplane, platform: metal, address: 10.0.4.102, mac: "00:23:24:00:00:02", install: { disk: { serial: S6Z2 } } }
  cp-3: { role: controlplane, platform: metal, address: 10.0.4.103, mac: "00:23:24:00:00:03", install: { disk: { serial: S6Z3 } } }
`;

describe('a cluster from nothing, by the built program over sockets', () => {
  const sandbox = new Sandbox();
  let simulator: Awaited<ReturnType<typeof startSimulator>>;
  const world = (): readonly string[] => ['--world', simulator.world];

  beforeAll(async () => {
    writeFileSync(sandbox.path('cluster.yaml'), SPEC);
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60, hasUsualPace: true });
  });
  afterAll(async () => {
    await simulator.stop();
    sandbox.remove();
  });

  it('discovers the machines in maintenance and which node each one is', async () => {
    // The machines are switched on by the simulator and take their time to boot.
    let machines: { kind: string; node?: string }[] = [];
    for (let look = 0; look < 20 && machines.length < 3; look += 1) {
      const result = await sandbox.run(['discover', '--output', 'json', ...world()]);
      expect(result.code).toBe(0);
      expect(result.stderr).not.toContain('Warning');
      machines = JSON.parse(result.stdout).machines;
    }

    expect(machines.map(({ kind, node }) => [kind, node]).toSorted()).toEqual([
      ['maintenance', 'cp-1'],
      ['maintenance', 'cp-2'],
      ['maintenance', 'cp-3'],
    ]);
  });

  it('looks at every machine before anything is applied, without secrets', async () => {
    let result = await sandbox.run(['check', '--live', ...world()]);
    // On a busy computer a simulated second may be too short for an answer.
    for (let look = 0; look < 10 && result.code === 5; look += 1)
      result = await sandbox.run(['check', '--live', ...world()]);

    expect(result.code, result.stdout).toBe(0);
    expect(result.stdout.match(/^cp-\d +10\.0\.\d+\.\d+ +in maintenance$/gm)).toHaveLength(3);
    expect(result.stdout).toContain('talosconfig-missing');
    expect(existsSync(sandbox.path('secrets.yaml'))).toBe(false);
  });

  it('brings three control planes up from their leases to their own addresses, bootstrapped once, each done when it votes', async () => {
    const result = await sandbox.run(['apply', '--yes', '--plaintext', ...world()]);

    expect(result.stderr).toContain('done: home is up');
    expect(result.code).toBe(0);
    expect(result.stderr.match(/✓ cp-1 +etcd bootstrapped$/gm)).toHaveLength(1);
    expect(result.stderr).toMatch(/✓ cp-2 +Talos installed/);
    expect(result.stderr).toMatch(/✓ cp-2 +joined etcd/);
    expect(result.stderr).toMatch(/✓ \d+ checks passed/);
  });

  it('finds nothing to do when it is run again', async () => {
    const plan = await sandbox.run(['plan', '--output', 'json', ...world()]);
    const apply = await sandbox.run(['apply', '--yes', ...world()]);

    const { steps, differences } = JSON.parse(plan.stdout).plan;
    expect({ steps, differences, code: plan.code }).toEqual({ steps: [], differences: [], code: 0 });
    expect(apply.code).toBe(0);
    expect(apply.stderr).not.toContain('bootstrap etcd');
  });

  it('shows each node with its version, and every condition in status, stage by stage', async () => {
    const result = await sandbox.run(['status', '--output', 'json', ...world()]);
    const { observation, conditions } = JSON.parse(result.stdout);

    expect(result.code).toBe(0);
    expect(
      observation.nodes.map((node: { node: string; facts: { etcd: { value: { self: { learner: boolean } } } } }) => [
        node.node,
        node.facts.etcd.value.self.learner,
      ]),
    ).toEqual([
      ['cp-1', false],
      ['cp-2', false],
      ['cp-3', false],
    ]);
    expect(observation.nodes[0].facts.kubernetesNode.value).toMatchObject({ ready: true, kubelet: 'v1.36.3' });
    expect(conditions.filter((condition: { state: string }) => condition.state === 'failed')).toEqual([]);

    const stages = new Set(conditions.map((condition: { stage: string }) => condition.stage));
    expect([...stages].slice(0, 3)).toEqual(['talos-api', 'kubernetes-api', 'ready']);
  });

  it('keeps the secrets that were made once, readable by their owner only', async () => {
    const before = readFileSync(sandbox.path('secrets.yaml'), 'utf8');

    await sandbox.run(['apply', '--yes', '--plaintext', ...world()]);

    expect(readFileSync(sandbox.path('secrets.yaml'), 'utf8')).toBe(before);
    expect(statSync(sandbox.path('secrets.yaml')).mode & 0o777).toBe(0o600);
  });

  it('merges kubeconfig and talosconfig: other contexts stay, endpoints are nodes, never the VIP', async () => {
    mkdirSync(sandbox.path('home', '.talos'), { recursive: true });
    writeFileSync(
      sandbox.path('home', '.talos', 'config'),
      'context: other\ncontexts:\n    other:\n        endpoints: [192.0.2.1]\n        ca: YQ==\n        crt: YQ==\n        key: YQ==\n',
    );

    const talos = await sandbox.run(['talosconfig']);
    const kube = await sandbox.run(['kubeconfig']);

    expect([talos.code, kube.code]).toEqual([0, 0]);
    const talosconfig = parse(readFileSync(sandbox.path('home', '.talos', 'config'), 'utf8'));
    expect(Object.keys(talosconfig.contexts)).toEqual(['other', 'home']);
    expect(talosconfig.contexts.home.endpoints).toEqual(['10.0.4.101', '10.0.4.102', '10.0.4.103']);

    const kubeconfig = parse(readFileSync(sandbox.path('home', '.kube', 'config'), 'utf8'));
    expect(kubeconfig.clusters[0].cluster.server).toBe('https://10.0.4.100:6443');
    expect(statSync(sandbox.path('home', '.kube', 'config')).mode & 0o777).toBe(0o600);
  });

  it('leaves the entry of another cluster alone that has the same name, and replaces it when told that it is gone', async () => {
    const entry = 'context: home\ncontexts:\n    home:\n        endpoints: [192.0.2.1]\n        ca: YQ==\n';
    writeFileSync(sandbox.path('earlier'), entry);

    const refused = await sandbox.run(['talosconfig', '--to', 'earlier']);
    const kept = readFileSync(sandbox.path('earlier'), 'utf8');
    const replaced = await sandbox.run(['talosconfig', '--to', 'earlier', '--replace'], {
      ICHOR_WORLD: simulator.world,
    });

    expect([refused.code, replaced.code]).toEqual([4, 0]);
    expect(refused.stderr).toContain('--replace');
    expect(kept).toBe(entry);
    expect(parse(readFileSync(sandbox.path('earlier'), 'utf8')).contexts.home.endpoints).toContain('10.0.4.101');
  });

  it('finds the talosconfig that was just written right, and one of fewer nodes not', async () => {
    const right = await sandbox.run(['check', '--live', '--output', 'json', ...world()]);
    const path = sandbox.path('home', '.talos', 'config');
    writeFileSync(path, readFileSync(path, 'utf8').replace('10.0.4.103', '10.0.4.100'));
    const wrong = await sandbox.run(['check', '--live', '--output', 'json', ...world()]);

    expect(right.code, right.stdout).toBe(0);
    expect(JSON.parse(right.stdout).findings).toEqual([]);
    expect(JSON.parse(wrong.stdout).findings).toMatchObject([
      {
        rule: 'talosconfig-endpoints',
        message: expect.stringMatching(/10\.0\.4\.100 is the VIP.*cp-3 \(10\.0\.4\.103\)/),
      },
    ]);
  });

  it('tells of the machines also where the talosconfig cannot be read', async () => {
    const path = sandbox.path('home', '.talos', 'config');
    const before = readFileSync(path, 'utf8');
    writeFileSync(path, 'contexts: [');

    const { stdout } = await sandbox.run(['check', '--live', '--output', 'json', ...world()]);

    writeFileSync(path, before);
    const { findings, nodes } = JSON.parse(stdout);
    expect(findings).toMatchObject([{ rule: 'talosconfig-unreadable', where: { line: 1 } }]);
    expect(nodes).toHaveLength(3);
  });

  it('plans a changed config of a running node (exit code 2)', async () => {
    writeFileSync(
      sandbox.path('changed.yaml'),
      `${SPEC}patches:\n  - machine: { sysctls: { vm.max_map_count: "262144" } }\n`,
    );

    const plan = await sandbox.run(['plan', '--file', 'changed.yaml', ...world()]);

    expect(plan.code).toBe(2);
    expect(plan.stdout).toMatch(/~ (cp-\d ){3} add machine.sysctls.vm.max_map_count: 262144 +no restart/);
  });

  it('a renumbered file is no new cluster: found by the talosconfig, listed, and left alone', async () => {
    writeFileSync(sandbox.path('moved.yaml'), SPEC.replaceAll('10.0.4.', '10.0.5.'));

    const plan = await sandbox.run(['plan', '--file', 'moved.yaml', '--output', 'json', ...world()]);
    const apply = await sandbox.run(['apply', '--yes', '--file', 'moved.yaml', ...world()]);

    const { steps, findings } = JSON.parse(plan.stdout).plan;
    expect(steps).toEqual([]);
    expect(
      findings.filter(({ rule }: { rule: string }) => rule === 'renumbered').map(({ node }: { node: string }) => node),
    ).toEqual(['cp-1', 'cp-2', 'cp-3']);
    expect(plan.code).toBe(4);
    expect(apply.code, apply.stderr).toBe(4);
    expect(apply.stderr).not.toContain('bootstrap etcd');
  });

  it('leaves no world file behind when it is stopped', async () => {
    const ended = await simulator.stop();

    expect(existsSync(simulator.world)).toBe(false);
    expect(ended.code).toBe(0);
    chmodSync(sandbox.folder, 0o700);
  });
});
