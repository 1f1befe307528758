import { createServer } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import type { Gate } from '../../spec/model.ts';
import { declaredCommands, declaredGates } from './gates.ts';

const server = createServer(({ url }, response) =>
  response.writeHead(url === '/well' ? 204 : url === '/login' ? 302 : 503, { location: '/well' }).end(),
);
let base = '';

beforeAll(async () => {
  await new Promise<void>((done) => void server.listen(0, '127.0.0.1', done));
  const address = server.address();
  base = `http://127.0.0.1:${typeof address === 'object' && address !== null ? address.port : 0}`;
});

afterAll(() => void server.close());

function ask(...gates: readonly Gate[]): Promise<string | undefined> {
  const cluster = { ...smallCluster({ controlPlanes: 1 }), gates };
  const asked = declaredGates({ cwd: '/', env: { PATH: process.env['PATH'] } }, { ...cluster, file: '/cluster.yaml' });
  return (
    asked?.({ node: 'w-1', when: 'before', skips: () => false }, new AbortController().signal) ??
    Promise.resolve('none')
  );
}

const node = (script: string): readonly string[] => [process.execPath, '-e', script];

test('HTTP and command gates decide whether a node may go down', async () => {
  const well = { name: 'kafka', http: `${base}/well` };
  const passes = { name: 'smoke', command: node('process.exit(process.env.ICHOR_NODE === "w-1" ? 0 : 1)') };

  expect(await ask()).toBe('none');
  expect(await ask(well, passes)).toBeUndefined();
  expect(await ask(well, { name: 'ill', http: `${base}/ill` })).toBe(`gate ill: ${base}/ill answered 503`);
  expect(await ask({ name: 'smoke', command: node('console.log("2 partitions\\u0007 lag"); process.exit(3)') })).toBe(
    `gate smoke: ${process.execPath} ended with 3: 2 partitions\uFFFD lag`,
  );
  expect(await ask({ name: 'absent', command: ['/no/such/program'] })).toBe(
    'gate absent: /no/such/program did not run (ENOENT)',
  );
});

test('a gate command may print megabytes of output', async () => {
  const chatty = node('process.stdout.write("x".repeat(3_000_000), () => process.exit(0))');

  expect(await ask({ name: 'chatty', command: chatty })).toBeUndefined();
});

test('a command that timed out or was killed is reported differently from one that never started', async () => {
  const cluster = { ...smallCluster({ controlPlanes: 1 }), file: '/cluster.yaml' };
  const within = (ms: number, script: string): Promise<string | undefined> | undefined =>
    declaredGates(
      { cwd: '/', env: {} },
      { ...cluster, gates: [{ name: 'a', command: node(script) }] },
      ms,
    )?.({ node: 'w-1', when: 'before', skips: () => false }, new AbortController().signal);

  expect(await within(300, 'setInterval(() => 0, 1000)')).toBe(`gate a: ${process.execPath} did not finish within 0 s`);
  expect(await within(60_000, 'process.kill(process.pid, "SIGKILL")')).toBe(
    `gate a: ${process.execPath} was killed by SIGKILL`,
  );
});

test('credentials in a gate URL are sent, but neither they nor the query string are printed', async () => {
  const seen: (string | undefined)[] = [];
  server.prependListener('request', ({ headers }) => void seen.push(headers.authorization));
  const address = base.replace('http://', 'http://ops:s%C3%A9cret@');

  expect(await ask({ name: 'ill', http: `${address}/ill?token=abc` })).toBe(`gate ill: ${base}/ill answered 503`);
  expect(seen).toEqual([`Basic ${Buffer.from('ops:sécret').toString('base64')}`]);
});

test('a redirect fails an HTTP gate', async () => {
  expect(await ask({ name: 'web', http: `${base}/login` })).toBe(`gate web: ${base}/login answered 302`);
});

test('`before` and `after` run as separate commands, not as checks', async () => {
  const says = node('console.log(process.env.ICHOR_WHEN, process.env.ICHOR_NODE); process.exit(1)');
  const gates = [
    { name: 'noout', before: says, after: says },
    { name: 'web', http: `${base}/well` },
  ];
  const cluster = { ...smallCluster({ controlPlanes: 1 }), file: '/cluster.yaml', gates };
  const { signal } = new AbortController();

  const [noout, ...others] = declaredCommands({ cwd: '/', env: {} }, cluster);

  expect(others).toEqual([]);
  expect(await noout?.before?.('w-1', signal)).toMatch(/ended with 1: before w-1$/);
  expect(await noout?.after?.('w-2', signal)).toMatch(/ended with 1: after w-2$/);
  expect(await ask(...gates)).toBeUndefined();
});
