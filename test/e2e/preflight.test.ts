/** The preflight over real packets: machines in a network namespace of their own, with a firewall that drops, a port that refuses and no route. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PROGRAM, Sandbox } from '../support/cli.ts';
import { noteSkip } from '../support/real.ts';

const has = (...command: readonly string[]): boolean => spawnSync('unshare', ['-rn', ...command]).status === 0;
const canMakeNamespace = has('ip', 'link', 'set', 'lo', 'up');
const canFilter = canMakeNamespace && has('nft', 'add', 'table', 'inet', 't');

const HEAD = `ichor: 1
name: home
endpoint: https://10.0.4.111:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
`;

/** Reserved addresses: a machine has them in maintenance already. */
function node(name: string, role: string, last: number): string {
  return `  ${name}: { role: ${role}, platform: metal, address: { reserved: 10.0.4.${last} }, mac: "00:23:24:00:00:${last - 100}", install: { disk: { serial: S${last} } } }\n`;
}

const FIREWALL = 'add table inet t; add chain inet t in { type filter hook input priority 0; }';

interface Answer {
  readonly findings: readonly {
    readonly rule: string;
    readonly node?: string;
    readonly hint?: string;
    readonly message: string;
  }[];
  readonly nodes: readonly {
    readonly node: string;
    readonly reached: { readonly kind: string; readonly ports?: readonly { readonly state: string }[] };
  }[];
}

describe('obstacles between here and the machines', () => {
  const sandbox = new Sandbox();
  if (!canFilter && canMakeNamespace && (process.env['CI'] === 'true' || process.env['ICHOR_TEST_REAL'] === '1'))
    throw new Error('nft (package nftables) is not there: run `npm run test:setup`');

  if (!canFilter)
    noteSkip(
      canMakeNamespace
        ? 'needs nft (package nftables): run `npm run test:setup`'
        : 'no network namespace can be made here: run as root, or allow unprivileged user namespaces',
    );

  beforeAll(() => {
    writeFileSync(
      sandbox.path('cluster.yaml'),
      HEAD +
        node('cp-1', 'controlplane', 111) +
        node('w-1', 'worker', 112) +
        node('w-3', 'worker', 114) +
        node('w-4', 'worker', 115) +
        node('w-5', 'worker', 116),
    );
    writeFileSync(
      sandbox.path('there.yaml'),
      `${HEAD}${node('cp-1', 'controlplane', 111)}${node('w-1', 'worker', 112)}secrets: there-secrets.yaml\n`,
    );
  });
  afterAll(() => sandbox.remove());

  /** Runs in a namespace where cp-1 and w-1 are on, w-3 has its address and no Talos, nothing leads to w-4, and nobody has the address of w-5. */
  function inside(command: string, firewall: string, setup: readonly string[] = []) {
    const ichor = `${process.execPath} ${PROGRAM}`;
    const script = `set -e
ip link set lo up
for last in 1 111 112 114; do ip addr add 10.0.4.$last/32 dev lo; done
ip route add unreachable 10.0.4.116
# A connection to an address of this host could get 50000 as its own port, and would then answer itself.
echo 50000 >/proc/sys/net/ipv4/ip_local_reserved_ports
rm -f w.json
${ichor} sim there.yaml --real-addresses --speed 50 --world w.json >/dev/null 2>sim.log &
sim=$!
trap 'kill $sim; wait $sim || true' EXIT
for try in $(seq 300); do
  grep -qs 10.0.4.111:50000 w.json && grep -qs 10.0.4.112:50000 w.json && break
  sleep 0.05
done
${setup.map((words) => `${ichor} ${words} >&2`).join('\n')}
nft '${firewall}'
${ichor} ${command}`;

    return spawnSync('unshare', ['-rn', 'bash', '-c', script], {
      cwd: sandbox.folder,
      env: sandbox.env,
      encoding: 'utf8',
      timeout: 100_000,
    });
  }

  it.runIf(canFilter)('tells filtered, refused and no route apart, per node, before anything is applied', () => {
    const result = inside(
      'check --live --output json',
      `${FIREWALL}; add rule inet t in ip daddr 10.0.4.112 tcp dport 50000 drop`,
    );

    const { nodes, findings }: Answer = JSON.parse(result.stdout);
    const states = nodes.map(({ node: name, reached }) => [name, reached.ports?.[0]?.state ?? reached.kind]);
    expect(states).toEqual([
      ['cp-1', 'maintenance'],
      ['w-1', 'filtered'],
      ['w-3', 'refused'],
      ['w-4', 'no-route'],
      ['w-5', 'no-host'],
    ]);

    const unreached = findings.filter(({ rule }) => rule === 'node-unreachable');
    expect(unreached.map(({ node: name }) => name)).toEqual(['w-1', 'w-3', 'w-4', 'w-5']);
    expect(unreached[0]?.message).toContain('10.0.4.112:50000 times out');
    expect(unreached[0]?.hint).toContain('firewall');
    expect(result.status).toBe(5);
  });

  it.runIf(canFilter)('says the same in `plan`, and an open firewall is no finding', () => {
    const result = inside(
      'plan --output json',
      `${FIREWALL}; add rule inet t in ip daddr 10.0.4.112 tcp dport 6443 drop`,
    );

    const { plan }: { readonly plan: Answer } = JSON.parse(result.stdout);
    expect(plan.findings.filter(({ rule }) => rule === 'node-unreachable').map(({ node: name }) => name)).toEqual([
      'w-3',
      'w-4',
      'w-5',
    ]);
  });

  it.runIf(canFilter)('names port 6443 in the hint if a firewall lets only the Talos API through', () => {
    const result = inside(
      'check --live --file there.yaml --output json',
      `${FIREWALL}; add rule inet t in tcp dport 6443 drop`,
      ['apply --file there.yaml --world w.json --yes --plaintext'],
    );

    expect(result.stdout, result.stderr).not.toBe('');
    const { findings }: Answer = JSON.parse(result.stdout);
    expect(findings.filter(({ rule }) => rule === 'kubernetes-port-closed')).toMatchObject([
      {
        node: 'cp-1',
        message: expect.stringContaining('10.0.4.111:6443 times out'),
        hint: expect.stringContaining('TCP port 6443'),
      },
    ]);
  });
});
