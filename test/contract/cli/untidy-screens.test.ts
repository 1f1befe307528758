/** `status` and findings in untidy cases, against test/golden/screens/. `-u` rewrites these files; read them before you commit. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { createColours } from '../../../src/cli/terminal/colours.ts';
import { once } from '../../../src/base/once.ts';
import { sleep } from '../../../src/base/system.ts';
import { renderStatusScreen, type StatusScreen } from '../../../src/cli/terminal/status-screen.ts';
import { wrapText } from '../../../src/cli/terminal/wrap.ts';
import { checked as findingsOf, document } from '../../support/checked.ts';
import { broughtUp, edited } from '../../support/edited-cluster.ts';
import { operationOf, type OperatorWorld } from '../../support/example-world.ts';
import { updateAs } from '../../support/foreign-addons.ts';
import { homeCluster } from '../../support/home-cluster.ts';
import { operatorShell } from '../../support/operator-shell.ts';
import { runOnSimulation } from '../../talos/lab/simulated-command.ts';

const colours = createColours(false);
const { signal } = new AbortController();

async function expectScreen(name: string, render: (columns: number) => string, maxLines: number): Promise<void> {
  for (const columns of [80, 100]) {
    const text = render(columns);
    await expect(`${text}\n`).toMatchFileSnapshot(`../../golden/screens/${name}.${columns}.txt`);
    expect(text.split('\n').length, text).toBeLessThanOrEqual(maxLines);
  }
}

describe('three nodes with data volumes, Cilium and Flux', { timeout: 120_000 }, () => {
  const file = homeCluster({
    more: `volumes: { data: { disk: { size: ">= 900GB" } } }
gitops: { flux: { repo: "https://git.example/ops" } }
`,
  }).replace('vip: 10.0.4.100', 'vip: 10.0.4.100, cni: cilium');
  const saved = once(() => broughtUp(file));

  async function running(): Promise<OperatorWorld> {
    const world = await edited(file, {}, saved);
    const source = { apiVersion: 'source.toolkit.fluxcd.io/v1', plural: 'gitrepositories' };
    const annotations = { 'simulated/commit': '1a2b3c4'.padEnd(40, '0') };
    const metadata = { annotations };
    updateAs(world, 'test', { ...source, namespace: 'flux-system', name: 'flux-system' }, { metadata });
    return world;
  }

  async function screenOf(world: OperatorWorld): Promise<StatusScreen> {
    await world.clock.run(sleep(world.clock, 120_000, signal));
    const seen = await world.using((opened) => opened.status(signal));
    const unreadyWorkloads = seen.evidence.kubernetes?.unreadyWorkloads ?? [];
    return { ...seen, unreadyWorkloads, cluster: world.cluster, colours };
  }

  test('status with a dead node has at most 15 lines, and --verbose has the tables', async () => {
    const world = await running();
    world.simulation.power('cp-3', 'off');
    const screen = await screenOf(world);

    await expectScreen('status-dead-node', (columns) => renderStatusScreen({ ...screen, columns }), 15);
    const verbose = renderStatusScreen({ ...screen, isVerbose: true });

    for (const text of [
      /^cp-1 +u-data +ready/m,
      /^gitops +\S+ +Ichor/m,
      /^kube-system\/cilium +DaemonSet/m,
      /@1a2b3c4/,
    ])
      expect(verbose).toMatch(text);
  });

  test("a drain has no notice about the single replicas of Flux' controllers", async () => {
    const world = await running();
    for (const node of ['cp-1', 'cp-2', 'cp-3']) {
      const { plan } = await world.using((opened) => opened.preview(operationOf({ verb: 'reboot', node }), signal));

      expect(plan.findings.filter(({ message }) => message.includes('flux-system'))).toEqual([]);
    }
  });
});

describe('findings', { timeout: 120_000 }, () => {
  /** Returns a function that runs a command on three blank machines, and resolves with its lines as they are printed. */
  async function commandsOn(text: string): Promise<(words: string, code: number) => Promise<string>> {
    const { simulation, folder } = await operatorShell(homeCluster());
    writeFileSync(join(folder, 'cluster.yaml'), text);
    await sleep(simulation.clock, 120_000);

    return async (words, code) => {
      const lines: string[] = [];
      const place = { simulation, folder, onLine: (line: string) => void lines.push(line) };
      expect(await runOnSimulation(words.split(' '), place).ended, lines.join('\n')).toBe(code);

      // The warning about the test's unencrypted secrets has the path of a temporary folder.
      return lines
        .filter((line) => !line.includes(folder))
        .join('\n')
        .trimEnd();
    };
  }

  test('the same error on three nodes is printed and counted once', async () => {
    const ichor = await commandsOn(
      homeCluster({
        more: 'features: { longhorn: { install: true } }\npatches: [{ apiVersion: v1alpha1, kind: KubeletConfig }]\n',
      }).replace('v1.13.9', 'v1.14.7'),
    );

    const checked = await ichor('check', 1);

    await expectScreen('check-same-error', (columns) => wrapText(checked, columns), 16);
    for (const said of [checked, await ichor('plan', 1), await ichor('apply --yes', 1)]) {
      expect(said.match(/\[longhorn-needs-volume\]/g), said).toHaveLength(1);
      expect(said).toMatch(/: 1 error\b/);
    }
  });

  test('the path of a schematic is refused at its line', async () => {
    expect(await findingsOf('image: { schematic: a.yaml }')).toMatchObject([{ where: { file: 'cluster.yaml' } }]);
  });

  test('a warning that stops the run is printed once', async () => {
    const open = (ports: string, protocol: string): string =>
      document(
        'NetworkRuleConfig',
        `name: ${protocol}, portSelector: { ports: [${ports}], protocol: ${protocol} }, ingress: [{ subnet: 10.0.0.0/8 }]`,
      );
    const block = document('NetworkDefaultActionConfig', 'ingress: block');
    const patches = [block, open('50000-50001, 6443, 2379-2380', 'tcp'), open('4789', 'udp')];
    const ichor = await commandsOn(homeCluster({ more: `patches:\n  - ${patches.join('\n  - ')}\n` }));

    const applied = await ichor('apply --yes', 4);

    await expectScreen('apply-stopped', (columns) => wrapText(applied, columns), 15);
    for (const said of [applied, await ichor('plan', 4), await ichor('check', 0)])
      expect(said.match(/closes TCP port 10250/g), said).toHaveLength(1);
  });

  test('a plan names findings as check does, prints why an edit has no effect, and counts the rest', async () => {
    const text = homeCluster({ more: 'image: { extensions: [nfs-utils] }\nannotations:\n' }).replaceAll(
      /install: \{ disk: \{ serial: \w+ \} \}/g,
      'install: { disk: /dev/sda }, image: { extensions: [intel-ucode] }',
    );
    const ichor = await commandsOn(text);
    const labels = (said: string): readonly string[] =>
      [...said.matchAll(/\b(warning|notice): .*\[([a-z-]+)\]$/gm)]
        .map(([, label, rule]) => `${label} ${rule}`)
        .toSorted();

    const checked = await ichor('check', 0);
    const planned = await ichor('plan', 2);

    const findings = planned.slice(planned.indexOf('Notes\n')).trimEnd();
    await expectScreen('plan-findings', (columns) => wrapText(findings, columns), 15);
    expect(labels(planned)).toEqual(['notice install-disk-by-name', 'warning list-replaced']);
    expect(labels(checked)).toEqual([...labels(planned), 'warning null-removes-nothing']);
    expect(checked).toMatch(/: 2 warnings, 1 notice$/);
    expect(planned).toContain('1 more warning (`ichor check` shows it).');
    expect(labels(await ichor('plan --verbose', 2))).toEqual(labels(checked));
  });
});
