/** `accept` in the cluster file, and which commands print the file's warnings. */
import { chmodSync, writeFileSync } from 'node:fs';
import { afterAll, describe, expect, it, beforeAll } from 'vitest';
import { CommandFolder } from '../../../test/support/cli-in-process.ts';
import { SOUND } from '../../../test/support/cluster-file.ts';

const folder = new CommandFolder();
afterAll(() => folder.remove());

/** Both workers get `no-identity`. */
const NAMELESS = SOUND.replace(/^ {2}w-1: .*\n/m, '').concat(
  ...[1, 2].map((n) => `  w-${n}: { role: worker, address: dhcp, install: { disk: { serial: W${n} } } }\n`),
);

function run(text: string, ...words: string[]) {
  writeFileSync(folder.path('cluster.yaml'), text);
  return folder.run(words, { PATH: folder.path('bin') });
}

/** Returns the warnings that `check` still reports, each as `rule node`. */
async function warningsOf(text: string) {
  const { findings } = JSON.parse((await run(text, 'check', '-o', 'json')).stdout);
  return (findings as Record<string, string>[])
    .filter(({ severity }) => severity !== 'notice')
    .map(({ rule, node }) => [rule, node ?? []].flat().join(' '));
}

const accept = (rule: string, nodes?: string) =>
  `accept: [{ rule: ${rule}, ${nodes ? `nodes: [${nodes}], ` : ''}reason: known }]\n`;

describe('an accepted warning', () => {
  it('is counted instead of printed, and passes --strict', async () => {
    expect((await run(NAMELESS, 'check', '--strict')).code).toBe(1);

    expect(await run(NAMELESS + accept('no-identity'), 'check', '--strict')).toEqual({
      code: 0,
      stdout: 'cluster.yaml: homelab, 5 nodes: no problems found (1 accepted)\n',
      stderr: '',
    });
  });

  it('is a notice with its reason in JSON', async () => {
    const { stdout } = await run(NAMELESS + accept('no-identity', 'w-1'), 'check', '-o', 'json');

    expect(JSON.parse(stdout).findings).toMatchObject([
      { severity: 'notice', rule: 'no-identity', node: 'w-1', accepted: 'known' },
      { severity: 'warning', rule: 'no-identity', node: 'w-2' },
    ]);
  });

  it.each([
    ['w-1', ['label-refused w-2']],
    ['w-2', ['label-refused w-1']],
    ['w-1, w-2', []],
  ])('that comes from a class and is accepted for %s is still reported for the other nodes', async (nodes, left) => {
    const workers = [1, 2].map((n) => `  w-${n}: { class: a, address: 10.0.4.11${n}, serial: W${n}XYZ }\n`).join('');
    const file = `${SOUND.replace(/^ {2}w-1: .*\n/m, workers)}classes: { a: { role: worker, install: { disk: nvme }, labels: { node-role.kubernetes.io/a: b } } }\n`;

    expect(await warningsOf(file + accept('label-refused', nodes))).toEqual(left);
  });

  it.each([
    ['the layers', 'null-removes-nothing', 'labels:\n'],
    ['the machine configs', 'label-refused', 'labels: { node-role.kubernetes.io/worker: "" }\n'],
    ['a manifest', 'manifest-empty', 'gitops: { flux: { manifests: [empty.yaml] } }\n'],
    ['this computer', 'gate-program-missing', 'gates: { app: { command: [./nowhere] } }\n'],
    ['the date', 'ts-key-expires', 'features: { tailscale: { authKey: { env: K }, expires: "2020-01-01" } }\n'],
  ])('can be about %s', async (_, rule, text) => {
    writeFileSync(folder.path('empty.yaml'), '');
    const before = await warningsOf(SOUND + text);

    expect(before.join()).toContain(rule);
    expect(await warningsOf(SOUND + text + accept(rule))).toEqual(before.filter((one) => !one.startsWith(rule)));
  });

  it('can be listed in a base file, and `accept+` adds to that list', async () => {
    writeFileSync(folder.path('base.yaml'), accept('no-identity', 'w-1'));

    expect(
      await warningsOf(`${NAMELESS}extends: base.yaml\n${accept('no-identity', 'w-2').replace(':', '+:')}`),
    ).toEqual([]);
  });
});

describe('an entry of `accept`', () => {
  it.each([
    [
      'whose warning is gone',
      SOUND + accept('no-identity'),
      /is not reported any more \[accept-unused\][^]*Remove the entry/,
    ],
    [
      'with a node that has no such warning',
      NAMELESS + accept('no-identity', 'w-1, w-2, cp-1'),
      /not reported for cp-1 [^]*Remove cp-1 from/,
    ],
    ['with a node that has left the file', NAMELESS + accept('no-identity', 'w-1, w-2, w-9'), /not reported for w-9 /],
    [
      'with nodes for a warning about the cluster',
      SOUND.replace(/^ {2}cp-3.*\n/m, '') + accept('even-control-planes', 'cp-1'),
      /remove `nodes`/,
    ],
    ['with a misspelt rule', NAMELESS + accept('no-identiy'), /\[accept-invalid\][^]*Did you mean `no-identity`/],
    ['for an error', SOUND + accept('duplicate-mac'), /cannot be accepted: it is an error/],
    ['for a finding of one run', SOUND + accept('volumes-lost'), /cannot be accepted: it describes one run/],
  ])('%s causes a warning that points to its line', async (_, text, expected) => {
    const { code, stdout } = await run(text, 'check');

    expect(stdout).toMatch(expected);
    expect(stdout).toContain(`cluster.yaml:${text.split('\n').length - 1}:`);
    expect(code).toBe(0);
  });

  it.each(['', ', reason: " "'])('without a reason is an error (%j)', async (reason) => {
    const { code, stdout } = await run(`${NAMELESS}accept: [{ rule: no-identity${reason} }]\n`, 'check');

    expect([code, stdout]).toEqual([1, expect.stringContaining('reason')]);
  });

  it('does not hide an error, even if the same rule can also be a warning', async () => {
    const file = SOUND.replace('10.0.4.111', '10.0.4.100') + accept('address-is-vip');

    expect(await warningsOf(file)).toEqual(['address-is-vip w-1']);
  });

  it('is not reported as unused if its check could not run', async () => {
    expect(await warningsOf(SOUND + accept('link-down'))).toEqual([]);
    expect(await warningsOf(`${SOUND}nmae: x\n${accept('no-identity')}`)).toEqual(['unknown-key']);
  });
});

describe("the file's warnings", () => {
  const file = `${NAMELESS}secrets: secrets.yaml\n`;
  beforeAll(() => run(file, 'secrets', 'generate', '--plaintext', '--talos-version', 'v1.6.0'));

  it.each([
    'kubeconfig --print',
    'talosconfig --print',
    'image urls',
    'export reservations',
    'explain cp-1 machine.type',
  ])('are not repeated by `ichor %s`', async (line) => {
    const { code, stdout, stderr } = await run(file, ...line.split(' '));

    expect(code, stderr).toBe(0);
    expect(stdout + stderr).not.toContain('no-identity');
  });

  it('are printed by `ichor render` until they are accepted', async () => {
    expect((await run(file, 'render')).stderr).toContain('[no-identity]');
    expect((await run(file + accept('no-identity'), 'render')).stderr).not.toContain('no-identity');
  });

  it('are printed if there is also an error, which ends a read-only command', async () => {
    const { code, stderr } = await run(`${file}nmae: x\n`, 'image', 'urls');

    expect([code, stderr]).toEqual([1, expect.stringContaining('[unknown-key]')]);
  });
});

describe('`ichor check` on gate programs', () => {
  writeFileSync(folder.path('plain.sh'), '', { mode: 0o644 });
  writeFileSync(folder.path('good.sh'), '');
  chmodSync(folder.path('good.sh'), 0o755);

  it.each([
    ['command: [./gone.sh]', 'cannot run its `command`: ./gone.sh does not exist'],
    ['before: [./plain.sh]', 'cannot run its `before`: ./plain.sh is not executable'],
    ['after: [good.sh]', 'Write ./good.sh'],
    ['command: [nowhere, status]', 'nowhere is not on the PATH'],
    ['command: ["curl --fail"]', 'separate items of the list'],
    [`command: [./good.sh], before: ["${process.execPath}"]`, 'no problems found'],
  ])('for { %s } it prints "%s"', async (gate, expected) => {
    const { code, stdout } = await run(`${SOUND}gates: { app: { ${gate} } }\n`, 'check');

    expect([code, stdout]).toEqual([0, expect.stringContaining(expected)]);
  });
});

it.each(['size: 60%', 'minSize: -100GiB'])('a volume with `%s` gets a hint to use maxSize', async (size) => {
  const { stdout } = await run(`${SOUND}volumes: { data: { disk: nvme, ${size} } }\n`, 'check');

  expect(stdout).toContain(`write \`maxSize: ${size.split(' ')[1]}\``);
});
