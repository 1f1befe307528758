/** Tests command lines that need only files: errors say what to do, and valid commands work in every form. */
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CommandFolder, GENERATE_QUICKLY } from '../../../test/support/cli-in-process.ts';
import { homeCluster } from '../../../test/support/home-cluster.ts';

/** The arguments that a new user might type, the expected exit code, and texts that the output must contain. */
type Case = readonly [words: readonly string[], code: number, said: readonly string[]];

const WRONG: readonly Case[] = [
  [['aply'], 1, ['did you mean `apply`', 'ichor help all']],
  [['plan', 'cluster.yaml', '--file', 'cluster.yaml'], 1, ['two cluster files were specified']],
  [['upgrade'], 1, ['no command `upgrade`', 'ichor apply']],
  [['secrets', 'generate', 'a.yaml'], 1, ['Use --to for the output']],
  [['render', 'a.yaml', 'b.yaml'], 1, ['one argument too many']],
  [['check', 'cluster.yaml', '--file', 'cluster.yaml'], 1, ['two cluster files were specified']],
  [['plan', '--nodes', 'cp-1'], 1, ['no flag --nodes', '--node']],
  [['plan', '-x'], 1, ['no flag -x']],
  [['plan', '--file'], 1, ['--file needs a value']],
  [['plan', '--file', 'a', '--file', 'b'], 1, ['--file is given twice']],
  [['plan', '--output', 'xml'], 1, ['--output: expected text or json or markdown, got "xml"']],
  [['plan', '--at', 'cp-1'], 1, ['--at: expected NODE=IP or NODE=DNS-NAME, got "cp-1"']],
  [['plan', '--node', 'cp-9'], 1, ['no node cp-9', 'cp-1']],
  [['config', 'validate', 'nope'], 1, ['nope cannot be read: there is no such file']],
  [['plan', '--world', 'nope'], 1, ['nope cannot be read: there is no such file', 'ichor sim']],
  [['explain'], 1, ['TERM is missing']],
  [['secrets', 'generate', '--plaintext', '--to', '-'], 1, ['not to standard output', '--to']],
  [['status', '--interval', '0'], 1, ['--interval: expected seconds', '"0"']],
  [['kubeconfig', '--days', 'x'], 1, ['--days: expected a whole number of days, got "x"']],
  [['rehearse', '--speed', '0'], 1, ['--speed: expected a number from 0.1 to 1000']],
  [['completion', 'tcsh'], 1, ['unknown shell "tcsh"', 'bash, zsh, fish']],
  [['discover', '--subnet', '10.0.4.0/33'], 1, ['not an IPv4 network', '192.168.1.0/24']],
  [['discover', '--subnet', '172.16.0.0/12'], 1, ['too large to search']],
  [['plan', '--file', 'nowhere.yaml'], 1, ['there is no cluster file nowhere.yaml', 'ichor init']],
  [['status', 'cp-1'], 1, ['expects a cluster file, and there is no file cp-1', '`ichor status --node cp-1`']],
  [['render', 'cp-1'], 1, ['`ichor render --node cp-1`']],
  [['apply', 'cp-1', 'cp-2'], 1, ['`ichor apply --node cp-1`']],
  [['plan', '10.5.0.31'], 1, ['`ichor plan --node 10.5.0.31`']],
  [['discover', '10.5.0.31'], 1, ['`ichor discover --subnet 10.5.0.0/24`']],
  [['discover', '10.5.0.0/22'], 1, ['`ichor discover --subnet 10.5.0.0/22`']],
  [['kubeconfig', 'cp-1'], 1, ['does not take a node']],
  [['status', 'nowhere.yaml'], 1, ['there is no cluster file nowhere.yaml']],
  [['plan', '--world', ''], 1, ['--world is empty']],
  [['plan', '--out', 'p.json'], 4, ['ichor secrets generate']],
  [['status'], 1, ['there is no secrets bundle', 'ichor secrets generate']],
  [['kubeconfig'], 1, ['there is no secrets bundle']],
  [['export', '--to', 'cluster.yaml'], 1, ['there is no secrets bundle']],
  [['init'], 4, ['cluster.yaml already exists', '--print']],
  [['init', 'nowhere/cluster.yaml'], 1, ['no such file or directory']],
  [['init', '--print', '--talos', 'v1.99.0'], 1, ['no Kubernetes version is known', '--kubernetes']],
  [['init', '--print', '--talos', 'latest'], 1, ['not a version', 'v1.13.9']],
  [['init', '--print', '--gateway', 'router'], 1, ['`network.gateway`', 'Nothing was written']],
  [['init', '--print', '--vip', '192.168.1.1'], 1, ["the gateway's address"]],
  [['init', '--print', '--vip', '10.9.9.9'], 0, ['warning: `network.vip` 10.9.9.9 is outside']],
  [['init', '--print', '--name', 'My Home'], 1, ['lower-case letters']],
  [['init', '--print', '--subnet', 'home'], 1, ['home is not a network']],
  [['check', 'empty.yaml'], 1, ['empty.yaml is empty', 'ichor init']],
  [['check', 'binary.yaml'], 1, ['binary.yaml is a binary file']],
  [['check', 'latin1.yaml'], 1, ['latin1.yaml is not UTF-8', 'line 1']],
  [['render', 'folder'], 1, ['folder is a directory']],
  [['check', 'two.yaml'], 1, ['one YAML document']],
  [['check', 'twice.yaml'], 1, ['appears twice']],
  [['check', 'broken.yaml'], 1, ['broken.yaml:', 'not valid YAML']],
  [['check', 'future.yaml'], 1, ['future.yaml:1:']],
  [['check', 'patch.yaml'], 1, ['  > ', 'no key `machine.sysctl`', 'Did you mean sysctls?']],
];

describe('the command line', () => {
  const folder = new CommandFolder();
  beforeAll(() => {
    const sound = homeCluster();
    const files: Readonly<Record<string, string | Buffer>> = {
      'cluster.yaml': sound,
      'empty.yaml': '',
      'binary.yaml': Buffer.from('name\0\u0001'),
      'latin1.yaml': Buffer.from('name: B\u00fcro\n', 'latin1'),
      'two.yaml': `${sound}---\n${sound}`,
      'twice.yaml': `${sound}name: other\n`,
      'broken.yaml': 'ichor: 1\nname: [a\n  b: c\n',
      'future.yaml': sound.replace('ichor: 1', 'ichor: 2'),
      'patch.yaml': `${sound}patches: [{ machine: { sysctl: {} } }]\n`,
      'windows.yaml': `\ufeff${sound.replaceAll('\n', '\r\n')}`,
    };
    for (const [name, content] of Object.entries(files)) writeFileSync(folder.path(name), content);
    mkdirSync(folder.path('folder'));
  });
  afterAll(() => folder.remove());

  it.concurrent.each(WRONG)('ichor %j ends with %i and says what to do', async (words, code, said) => {
    const before = readdirSync(folder.path());

    const result = await folder.run(words);

    expect(result.code, result.stdout + result.stderr).toBe(code);
    for (const text of said) expect(result.stdout + result.stderr).toContain(text);
    expect(result.stdout + result.stderr).not.toMatch(/a defect in Ichor|\n +at |undefined|\[object/);
    expect(readdirSync(folder.path())).toEqual(before);
  });

  it('accepts the file with --file or as an argument, even with CRLF line endings and a byte order mark', async () => {
    for (const words of [
      ['check', 'windows.yaml'],
      ['check', '--file', 'windows.yaml'],
      ['check', '-f', 'windows.yaml'],
    ])
      expect(await folder.run(words)).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('windows.yaml: home, 3 nodes: no problems found\n'),
      });
  });

  it('writes the configs of control planes and workers into folders of their own', async () => {
    writeFileSync(folder.path('roles.yaml'), homeCluster({ controlPlanes: 3, workers: 2, secrets: 'secrets.yaml' }));
    await folder.run([...GENERATE_QUICKLY, '--to', 'secrets.yaml']);

    const result = await folder.run(['render', '--file', 'roles.yaml', '--to', 'roles', '--by-role']);

    expect(result.code, result.stderr).toBe(0);
    expect(readdirSync(folder.path('roles')).toSorted()).toEqual(['controlplane', 'worker']);
    expect(readdirSync(folder.path('roles', 'controlplane')).toSorted()).toEqual([
      'cp-1.yaml',
      'cp-2.yaml',
      'cp-3.yaml',
    ]);
    expect(readdirSync(folder.path('roles', 'worker')).toSorted()).toEqual(['w-1.yaml', 'w-2.yaml']);
    expect(readFileSync(folder.path('roles', 'worker', 'w-1.yaml'), 'utf8')).toContain('type: worker');
  });

  it('every one-shot command supports --output json, and prints one versioned document', async () => {
    const commands: readonly (readonly string[])[] = [
      ['check'],
      ['render'],
      ['explain', 'extensions'],
      ['explain', 'iscsi-tools'],
      ['image', 'list'],
      ['image', 'explain'],
      ['image', 'urls'],
      ['image', 'schematic'],
      ['diff', 'cluster.yaml', 'windows.yaml'],
      ['sim', '--explain'],
      ['export', '--to', 'out'],
      ['secrets', 'check', 'secrets.yaml'],
      ['init', 'new.yaml'],
      ['init', '--print'],
      ['kubeconfig'],
      ['kubeconfig', '--print'],
      ['talosconfig'],
      ['talosconfig', '--print'],
      [...GENERATE_QUICKLY, '--to', 'others.yaml'],
    ];
    await folder.run([...GENERATE_QUICKLY, '--to', 'secrets.yaml']);

    for (const words of commands) {
      const result = await folder.run([...words, '--output', 'json']);
      expect(JSON.parse(result.stdout), words.join(' ')).toMatchObject({ v: 1 });
    }

    expect(readFileSync(folder.path('secrets.yaml'), 'utf8')).toContain('cluster:');
  });

  it('generates secrets at the path in the cluster file, so that `apply` finds them', async () => {
    const own = new CommandFolder();
    writeFileSync(own.path('cluster.yaml'), homeCluster({ controlPlanes: 1, secrets: 'talsecret.yaml' }));

    const made = await own.run(['secrets', 'generate', '--plaintext']);

    const files = readdirSync(own.path());
    own.remove();
    expect(made.code, made.stderr).toBe(0);
    expect(made.stderr).not.toContain('Add `secrets:');
    expect(files).toContain('talsecret.yaml');
    expect(files).not.toContain('secrets.sops.yaml');
  });
});
