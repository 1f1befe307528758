/** The everyday screens through the real command line, in a terminal and without: each fits, begins with its plan, and says a thing once. */
import { describe, expect, test } from 'vitest';
import type { Prompts } from '../../../src/cli/onboarding/prompts.ts';
import { INIT, machine, site, type Site } from '../../support/onboarding-site.ts';
import { screenFaults } from '../../support/screen-rules.ts';
import type { ClusterFile } from '../../talos/cluster/site.ts';
import { runOnSimulation } from '../../talos/lab/simulated-command.ts';

async function running(count: number): Promise<Site> {
  const place = await site(...Array.from({ length: count }, (_, index) => machine(51 + index)));
  await place.ichor(`${INIT} ${count}`);
  place.edit((file) => Object.assign(file, { talos: 'v1.13.8', kubernetes: 'v1.36.3' }));
  await place.ichor('apply --yes');
  return place;
}

/** With an `answer`, the command runs in a terminal of 80 columns. Every screen is held to the rules. */
async function screenOf(place: Site, words: string, code: number, answer?: string): Promise<string> {
  const lines: string[] = [];
  const prompts: Prompts = {
    text: async (question) => (lines.push(question), answer ?? ''),
    select: (question) => Promise.reject(new Error(`unexpected question: ${question}`)),
  };
  const terminal = answer === undefined ? {} : { columns: 80, prompts };
  const { ended } = runOnSimulation(words.split(' '), {
    ...place,
    ...terminal,
    onLine: (line) => void lines.push(line),
  });

  expect(await ended, lines.join('\n')).toBe(code);
  const text = lines.join('\n');
  expect(await screenFaults({ text, isWrapped: answer !== undefined }), text).toEqual([]);
  return text;
}

const count = (text: string, pattern: RegExp): number => text.match(new RegExp(pattern, 'g'))?.length ?? 0;
const lastLine = (text: string): string => text.trimEnd().split('\n').at(-1) ?? '';

describe('a screen', { timeout: 300_000 }, () => {
  test('fits 24 lines of 80 columns, notes aside, for the upgrades and an edit of five nodes', async () => {
    const place = await running(5);
    const before = place.file();
    const edits: readonly Partial<ClusterFile>[] = [
      { talos: 'v1.13.9' },
      { talos: 'v1.14.7' },
      { certSANs: ['k8s.example.test'], patches: [{ machine: { sysctls: { 'vm.max_map_count': '262144' } } }] },
    ];

    for (const edit of edits) {
      place.edit((file) => Object.assign(file, before, edit));
      await screenOf(place, 'plan', 2);
      const screen = await screenOf(place, 'apply', 4, 'no');

      const lines = screen
        .slice(0, screen.indexOf('\nnot done'))
        .replace(/^Notes\n(?: .*\n)+\n/m, '')
        .split('\n');
      expect(lines[0]).toMatch(/^Plan for /);
      expect(lines.at(-1)).toBe('Run this plan?');
      expect(lines.length, screen).toBeLessThanOrEqual(24);
      expect(lines.filter((line) => line.length > 80)).toEqual([]);
    }
  });

  test('shows an edit once under its own name, and only for the nodes on which it acts', async () => {
    const place = await running(2);
    const audit = { apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules: [{ level: 'None' }] };
    const apiServer = { extraArgs: { 'event-ttl': '2h' }, auditPolicy: audit };
    place.edit((file) =>
      Object.assign(file, { certSANs: ['old.example.test'], patches: [{ cluster: { apiServer } }] }),
    );

    const first = await screenOf(place, 'apply --yes', 0);
    expect(first).toContain('change 3 settings');
    expect(count(first, /event-ttl/)).toBe(1);
    expect(first).toMatch(/~ cp-1 +add .*(\n {6}.*)*event-ttl|~ cp-1 .*event-ttl/);
    expect(first).toMatch(/✓ cp-1 +3 settings changed, kube-apiserver restarted\n.*✓ worker-1 +1 setting changed\n/);
    expect(first).not.toMatch(/in effect|no report of its effect/);

    place.edit((file) => Object.assign(file, { certSANs: ['new.example.test'], patches: [] }));
    const second = await screenOf(place, 'plan', 2);
    expect(second).toMatch(/~ cp-1 worker-1 +certSANs: \+ new\.example\.test, - old\.example\.test\n/);
    expect(count(second, /SANs/)).toBe(1);
    expect(second).not.toMatch(/\[\d+\]/);

    const verbose = await place.ichor('apply --yes --verbose --node worker-1');
    expect(verbose).toContain('no report of its effect');
    expect(verbose).not.toMatch(/in effect: [^;\n]*apiServer/);
  });

  test('has no warning about a taint or an extension that its plan adds or removes', async () => {
    const place = await running(2);
    const set = (more: object): void =>
      place.edit((file) => {
        for (const node of Object.values(file.nodes)) Object.assign(node, more);
      });

    set({
      taints: { dedicated: 'db:PreferNoSchedule' },
      labels: { rack: 'a' },
      image: { extensions: ['iscsi-tools'] },
    });
    expect(await screenOf(place, 'apply --yes --confirm reboot:cp-1', 0)).not.toContain('node-edited');

    set({ taints: {}, labels: {}, image: { extensions: [] } });
    const removal = await screenOf(place, 'plan', 2);
    expect(removal).toContain('remove extension iscsi-tools');
    expect(removal).not.toMatch(/node-edited|To keep/);
    expect(await place.ichor('plan --output json', 2)).toContain('"rule": "extensions-removed"');
  });

  test('says the outage of the only node once: in the question, or else in the plan', async () => {
    const place = await running(1);
    place.edit((file) => (file['talos'] = 'v1.14.7'));
    const outage = /only (node|control plane)/;

    const asked = await screenOf(place, 'apply', 4, 'no');
    expect(asked).toMatch(
      /\n\nNotes\n[^]*\n\ncp-1 is the only node, so the cluster is down for about \d+ minutes\.\nAllow this and run/,
    );
    expect(count(asked, /\[y\/N\]/)).toBe(1);

    const refused = await screenOf(place, 'apply', 4);
    expect(lastLine(refused)).toBe('  hint: To confirm, run the command again with `--yes --confirm reboot:cp-1`.');

    const confirmed = await screenOf(place, 'apply --yes --confirm reboot:cp-1', 0);
    for (const screen of [asked, refused, confirmed]) expect(count(screen, outage), screen).toBe(1);
    expect(count(confirmed, /pull|before the change/)).toBe(1);
  });

  test('begins a refusal with its reason, asks for no consent, and ends with what to do', async () => {
    const place = await running(2);
    const block = { apiVersion: 'v1alpha1', kind: 'NetworkDefaultActionConfig', ingress: 'block' };
    const allow = {
      apiVersion: 'v1alpha1',
      kind: 'NetworkRuleConfig',
      name: 'tcp',
      portSelector: { ports: ['50000-50001', 6443], protocol: 'tcp' },
      ingress: [{ subnet: '10.0.0.0/8' }],
    };
    const volumes = { more: { disk: { serial: 'ABSENT' }, size: '9GB' } };
    const before = place.file();

    for (const edit of [{ patches: [block, allow] }, { patches: [], volumes }]) {
      place.edit((file) => Object.assign(file, before, edit));

      for (const command of ['plan', 'apply --yes']) {
        const screen = await screenOf(place, command, 4);

        expect(screen).toMatch(/^(\S+ )?error: |^not done: /);
        expect(screen).not.toMatch(/consent|Not changed on/);
        expect(screen.trimEnd()).toMatch(/(\n {2}hint: |\nWhat to do\n).*$/);
      }
    }
  });

  test('ends with all the consents that its plan needs, which are enough for one run', async () => {
    const place = await running(1);
    const etcd = { advertisedSubnets: ['10.0.4.0/24'] };
    place.edit((file) =>
      Object.assign(file, { image: { extensions: ['iscsi-tools'] }, patches: [{ cluster: { etcd } }] }),
    );

    const [, flag = ''] = /`(--confirm \S+)`\.$/.exec(lastLine(await screenOf(place, 'apply --yes', 4))) ?? [];

    expect(lastLine(await screenOf(place, 'plan', 2))).toContain('reboot:cp-1');
    await screenOf(place, `apply --yes ${flag}`, 0);
  });
});

test.each([
  ['a note above the plan', 'warning: it is late [late]\nPlan for home: reboot cp-1', /above the plan/],
  [
    'a repeated fact',
    'Plan for home: x\ncp-1 is down and the API is down too\n[ 1 s] cp-1 is down and the API is down too',
    /said twice/,
  ],
  ['an error among the notes', 'Plan for home: x\nNotes\n  - error: cp-2 has no disk [x]', /among the notes/],
  [
    'a consent above a refusal',
    'Waiting for your consent on cp-1\nerror: no [x]\nnot done: Ichor refused the plan\n  hint: Fix it.',
    /above the reason/,
  ],
  ['a refusal without advice', 'error: no [x]\nnot done: Ichor refused the plan', /what to do/],
  ['a pointer', 'not done: a step failed on cp-1, see above', /points elsewhere/],
  ['two results in a line', '[      1 s] ✓ cp-1  rebooted; Node Ready\ndone: home is up', /several results/],
  ['a second "Next:"', 'done: home is up\nNext: ichor kubeconfig\nNext: ichor status', /second "Next:"/],
  ['an unknown flag', '  hint: Run `ichor reboot cp-1 --now`.', /--now/],
  ['a missing argument', 'Next: ichor rollback', /NODE/],
])('the rules of screens find %s', async (_, text, fault) => {
  expect(await screenFaults({ text })).toEqual([expect.stringMatching(fault)]);
});
