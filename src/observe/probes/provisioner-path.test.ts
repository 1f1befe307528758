import { expect, test } from 'vitest';
import { judgeProvisionerPath } from './provisioner-path.ts';

const PROBE = {
  kind: 'provisioner-path',
  namespace: 'local-path-storage',
  configMap: 'local-path-config',
  volume: 'u-data',
} as const;

function judge(config: unknown, mountedAt: string | undefined = '/var/mnt/data'): string {
  const text = typeof config === 'string' ? config : JSON.stringify(config);
  const facts = { nodeName: 'w-1', mountedAt, config: { data: { 'config.json': text } } };
  const answer = judgeProvisionerPath(PROBE, facts);
  return `${answer.kind}: ${answer.text}`;
}

const other = { node: 'DEFAULT_PATH_FOR_NON_LISTED_NODES', paths: ['/var/local'] };

test.each([
  [
    'an entry of the node wins over the default',
    { nodePathMap: [other, { node: 'w-1', paths: ['/var/mnt/data/pods'] }] },
    /^holds/,
  ],
  ['other nodes use the default', { nodePathMap: [other] }, /^fails: .* in \/var\/local, but u-data is mounted at/],
  ['no entry and no default fails', { nodePathMap: [{ node: 'w-2', paths: ['/var/mnt/data'] }] }, /^fails: .*refuses/],
  ['an empty path list fails', { nodePathMap: [{ node: 'w-1', paths: [] }] }, /^fails: .*refuses/],
  ['every storage class counts', { storageClassConfigs: { a: { nodePathMap: [other] } } }, /^fails: .*\/var\/local/],
  [
    'a folder with the same name prefix does not match',
    { nodePathMap: [{ node: 'w-1', paths: ['/var/mnt/database'] }] },
    /^fails/,
  ],
  ['invalid JSON is rejected', 'nodePathMap:', /^fails: .*cannot be read/],
])('%s', (_, config, expected) => {
  expect(judge(config)).toMatch(expected);
});

test("the probe fails while the node's volume is not mounted", () => {
  const config = { data: { 'config.json': '{"nodePathMap":[{"node":"w-1","paths":["/var/mnt/data"]}]}' } };

  expect(judgeProvisionerPath(PROBE, { nodeName: 'w-1', mountedAt: undefined, config })).toMatchObject({
    kind: 'fails',
  });
});
