/** The scripts that test a new CNI, in real BusyBox, in a namespace that has only loopback. */
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { CLIENT, SERVER } from '../../src/kubernetes/addons/pod-network-proof.ts';
import { noteSkip } from '../support/real.ts';

const NAMESPACES = ['--net', '--mount', '--pid', '--kill-child'];
const canRun = spawnSync('unshare', [...NAMESPACES, 'which', 'busybox']).status === 0;
if (!canRun) noteSkip('needs root and busybox: run `npm run test:setup`');

const POD = `ip link set lo up
mount -t tmpfs tmpfs /tmp
busybox --install -s /tmp
PATH=/tmp
sh -c "$SERVER" > /dev/null 2>&1 &
sh -c "$CLIENT" || echo "exit $?"`;

test.skipIf(!canRun).concurrent.each([
  ['nothing if all pods answer', 8080, ''],
  ['only the node whose pod does not answer', 8081, 'pods on w-1 do not answer on TCP\nexit 1\n'],
])('the client reports %s', async (_, port, report) => {
  const TARGETS = `cp-1=http://127.0.0.1:8080/ w-1=http://127.0.0.1:${port}/`;
  const env = { PATH: process.env['PATH'], SERVER, CLIENT, TARGETS };

  const { stdout } = await promisify(execFile)('unshare', [...NAMESPACES, 'sh', '-ec', POD], { env });

  expect(stdout).toBe(report);
});
