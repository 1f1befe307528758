// `npm run demo`: installs, builds, and brings one of the examples up on simulated machines. Nothing on the network is touched.
// `npm run demo -- --ui` also shows it in a browser.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { ensurePackages, root, run } from './install.js';

ensurePackages();
run('node', ['tools/build.ts', '--cli']);
const args = process.argv.slice(2);
const example = args.some((word) => /\.ya?ml$/.test(word)) ? [] : ['examples/demo/cluster.yaml'];
// Ctrl-C is for the rehearsal, which cleans up first.
process.on('SIGINT', () => {});
const result = spawnSync('node', [join(root, 'bin/ichor.js'), 'rehearse', ...example, ...args], {
  cwd: root,
  stdio: 'inherit',
});
// Who came from the README has no `ichor` yet.
if (result.status === 0)
  process.stderr.write('Here `ichor` is `npx ichor`; `npm run install:global` puts it on your PATH.\n');
process.exit(result.status ?? 130);
