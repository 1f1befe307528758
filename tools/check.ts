// The checks of the stage `static`: format, types, generated files and lint.
import { join } from 'node:path';
import { ensurePackages, root } from './install.js';
import { execute, type Command } from './stages/commands.ts';

ensurePackages();
const bin = (name: string): string => join(root, 'node_modules/.bin', name);
const FOLDERS = ['src', 'ui', 'test', 'tools', 'bench'];

async function check(what: string, command: Command): Promise<void> {
  await execute(command).catch(({ message }: Error) => {
    process.stderr.write(`${message}\n`);
    process.exit(1);
  });
  process.stdout.write(`Checked ${what}\n`);
}

async function checkTypes(): Promise<void> {
  await check('the types', [bin('tsc'), '-p', '.']);
  await check('the types of the web view', [bin('tsc'), '-p', 'ui']);
}

await check('the format', [bin('oxfmt'), '--check', ...FOLDERS]);
await Promise.all([checkTypes(), check('the generated files', ['node', 'tools/generated.ts'])]);
await check('the lint rules', [bin('oxlint'), '--quiet', ...FOLDERS]);
