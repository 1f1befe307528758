/** Checks the hints of importers and exporters: every flag in a hint must exist on the command that the hint names. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { CommandFolder, runInProcess } from '../../../test/support/cli-in-process.ts';

const IMPORTS = ['talhelper', 'talosctl', 'matchbox', 'terraform', 'nodes'];
const OF_CONFIGS = ['talosctl', 'matchbox', 'terraform'];

/** Source files or folders that contain hints, and the commands that print those hints. */
const TEXTS: readonly (readonly [files: string, commands: readonly string[]])[] = [
  ['src/cli/commands/import-output.ts', IMPORTS.map((name) => `import ${name}`)],
  ['src/spec/import/', OF_CONFIGS.map((name) => `import ${name}`)],
  ['src/spec/import/talhelper/', ['import talhelper']],
  ['src/cli/commands/import-secret-files.ts', OF_CONFIGS.map((name) => `import ${name}`)],
  ['src/cli/commands/import-configs.run.ts', OF_CONFIGS.map((name) => `import ${name}`)],
  ...IMPORTS.filter((name) => name !== 'talosctl').map(
    (name) => [`src/cli/commands/import-${name}.run.ts`, [`import ${name}`]] as const,
  ),
  ...['netboot', 'balancer', 'feature', 'instructions'].map(
    (name) => [`src/cli/commands/export-${name}.run.ts`, [`export ${name}`]] as const,
  ),
  ['src/netboot/existing/readme.ts', ['export netboot']],
];

/** Matches a command in backticks, such as `ichor image id --node X`. */
const QUOTED = /\\?`((?:ichor|talosctl|terraform|talhelper|matchbox|sops|kubectl)\b[^`\\]*)\\?`/g;

async function flagsOf(command: string): Promise<ReadonlySet<string>> {
  const { stdout } = await runInProcess([...command.split(' '), '--help'], '/');
  return new Set(stdout.match(/--[a-z][a-z-]*/g));
}

function flagsIn(text: string): readonly string[] {
  return text.match(/(?<![\w-])--[a-z][a-z-]*/g) ?? [];
}

it.each(TEXTS)('%s', async (files, commands) => {
  const paths = files.endsWith('/')
    ? readdirSync(files).flatMap((name) => (/(?<!\.test)\.ts$/.test(name) ? [join(dirname(`${files}x`), name)] : []))
    : [files];
  const missing: string[] = [];

  for (const path of paths) {
    const text = readFileSync(path, 'utf8').replaceAll(/^\s*(?:\/\/|\/?\*).*$/gm, '');
    for (const [, quoted = ''] of text.matchAll(QUOTED)) {
      const [program, ...words] = quoted.split(' ');
      if (program !== 'ichor' || flagsIn(quoted).length === 0) continue;

      const command = words
        .slice(
          0,
          words.findIndex((word) => !/^[a-z]+$/.test(word)),
        )
        .join(' ');
      const known = await flagsOf(command);
      missing.push(...flagsIn(quoted).flatMap((flag) => (known.has(flag) ? [] : [`${path}: ${command} ${flag}`])));
    }

    for (const flag of flagsIn(text.replaceAll(QUOTED, '')))
      for (const command of commands)
        if (!(await flagsOf(command)).has(flag)) missing.push(`${path}: ${command} ${flag}`);
  }

  expect(missing).toEqual([]);
});

it.each([
  [
    'talhelper',
    'endpoint: https://10.0.4.11:6443\nnodes: [{ hostname: a, ipAddress: 10.0.4.11, installDisk: /dev/sda, controlPlane: true }]',
  ],
  ['topf', 'clusterEndpoint: https://10.0.4.11:6443\nnodes: [{ host: a, ip: 10.0.4.11, role: control-plane }]'],
])('a broken .sops.yaml does not stop an import of %s that encrypts nothing', async (tool, keys) => {
  const project = new CommandFolder();
  onTestFinished(() => project.remove());
  writeFileSync(
    project.path('old.yaml'),
    `clusterName: t\ntalosVersion: v1.14.1\nkubernetesVersion: v1.36.3\n${keys}\n`,
  );
  writeFileSync(project.path('.sops.yaml'), 'creation_rules: [{ agp: age1 }]\n');

  await project.run(['import', tool, 'old.yaml', '--to', 'cluster.yaml', '--offline']);

  expect(existsSync(project.path('cluster.yaml'))).toBe(true);
});
