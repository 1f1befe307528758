/** "Try it without hardware" of docs/guide/netboot.md, typed as it is written: no router, no factory, an empty cache. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';
import { PROGRAM, Sandbox } from '../support/cli.ts';
import { noteSkip } from '../support/real.ts';

const guide = readFileSync(new URL('../../docs/guide/netboot.md', import.meta.url), 'utf8');
const section = guide.slice(guide.indexOf('## Try it without hardware'));
const [enter = '', commands = ''] = [...section.matchAll(/^```\w*\n([^]*?)\n```$/gm)].map(([, block]) => block);
const [unshare = '', ...words] = enter.split(' ');

const canRun = existsSync('/usr/lib/ipxe/snponly.efi') && spawnSync('unshare', ['-Urn', 'ip', 'link']).status === 0;
if (!canRun) noteSkip('needs user namespaces, ip and iPXE: run `npm run test:setup` as root on Debian');

const SPEC = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: nvme } }
`;

const sandbox = new Sandbox();
afterAll(() => sandbox.remove());

it.skipIf(!canRun)('the commands of the guide bring a cluster up from the network', async () => {
  writeFileSync(sandbox.path('cluster.yaml'), SPEC);
  await sandbox.writeSecrets();
  writeFileSync(sandbox.path('ichor'), `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`, { mode: 0o755 });
  const env = { ...sandbox.env, PATH: `${sandbox.folder}:${sandbox.env['PATH']}` };
  const shell = spawn(unshare, [...words, 'bash'], { cwd: sandbox.folder, env, timeout: 170_000 });
  let said = '';
  shell.stderr.on('data', (piece: Buffer) => {
    said += piece.toString();
    if (said.includes('is waiting in maintenance') && shell.stdin.writable) shell.stdin.end('ichor apply --yes\n');
  });
  shell.stdout.resume();

  shell.stdin.write(`trap 'kill %1 %2' EXIT\n${commands}\n`);
  const [code] = await once(shell, 'close');

  expect(code, said).toBe(0);
  expect(said).toContain('cp-1: starts Talos in memory');
});
