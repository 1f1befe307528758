/** A rule of the doctor must not wait for a text that nobody prints: each piece is looked for in the real program that is said to print it. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { isMessageOf } from '../../src/health/messages/match.ts';
import { splitPattern, type MessageSource } from '../../src/health/rule.ts';
import { RULES } from '../../src/health/rules/all.ts';
import { freePort } from '../support/free-port.ts';
import { real } from '../support/real.ts';

const apiserver = real('kube-apiserver');
const PROGRAMS = {
  talos: real('machined-1.13.9'),
  talosctl: real('talosctl-1.13.9'),
  etcd: real('etcd-of-talos-1.13.9'),
  containerd: real('containerd'),
  apiserver,
  kubelet: apiserver && join(dirname(apiserver), 'kubelet'),
};

for (const [speaker, path] of Object.entries(PROGRAMS))
  test.skipIf(path === undefined)(`${speaker} has every text that the doctor expects of it`, () => {
    const program = readFileSync(path ?? '');
    const texts = RULES.flatMap((rule) => rule.texts?.[speaker as MessageSource] ?? []);
    const pieces = texts.flatMap((text) => splitPattern(text).map((piece) => piece.replaceAll(/^[ :,]+|[ :,]+$/g, '')));

    expect(texts).not.toEqual([]);
    expect(pieces.filter((piece) => !program.includes(piece))).toEqual([]);
  });

const kubectl = real('kubectl');
const { talosctl, talos } = PROGRAMS;

/** Runs a client against a port of this computer at which nothing listens. Returns its last line, with `usualPort` in place of that port. */
async function refusedLine(program: string, usualPort: number, args: (address: string) => string[]): Promise<string> {
  const port = await freePort();
  const env = { KUBECONFIG: '/dev/null', TALOSCONFIG: '/dev/null' };
  const { stderr } = spawnSync(program, args(`127.0.0.1:${port}`), { env, encoding: 'utf8', timeout: 30_000 });

  return (stderr.trim().split('\n').at(-1) ?? '').replaceAll(`:${port}`, `:${usualPort}`);
}

function rulesFor(message: string): readonly string[] {
  return RULES.filter((rule) => isMessageOf(rule, message)).map(({ id }) => id);
}

test.skipIf(kubectl === undefined)("the doctor knows kubectl's line for an API server that is down", async () => {
  const line = await refusedLine(kubectl ?? '', 6443, (address) => [
    `--server=https://${address}`,
    '--token=none',
    'version',
  ]);

  expect(rulesFor(line), line).toEqual(['api-server-down']);
});

test.skipIf(talosctl === undefined)("the doctor knows talosctl's line for a node that is down", async () => {
  const line = await refusedLine(talosctl ?? '', 50_000, (address) => ['get', 'disks', '--insecure', '-n', address]);

  expect(rulesFor(line), line).toEqual(['node-down']);
});

test.skipIf(kubectl === undefined)('kubectl has the line by which the doctor knows a missing metrics-server', () => {
  const line = 'Metrics API not available';

  expect(readFileSync(kubectl ?? '').includes(line)).toBe(true);
  expect(rulesFor(`error: ${line}`)).toEqual(['metrics-unavailable']);
});

// Talos joins this line from the state of a service and the name of its condition.
test.skipIf(talos === undefined)('Talos has both parts of "Waiting for etcd spec"', () => {
  const program = readFileSync(talos ?? '');

  expect(['Waiting for %s', 'etcd spec'].filter((piece) => !program.includes(piece))).toEqual([]);
});
