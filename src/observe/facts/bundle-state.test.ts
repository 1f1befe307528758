import { expect, test } from 'vitest';
import { systemRandom } from '../../base/system.ts';
import { generateBundle } from '../../secrets/bundle.ts';
import { beginRotation } from '../../secrets/rotation.ts';
import type { SecretName } from '../../talos/secrets-bundle.ts';
import { matchBundle } from './bundle-match.ts';
import { judgeBundle, type NodeBundleEvidence } from './bundle-state.ts';

const making = { now: new Date('2026-01-01'), random: systemRandom };
const bundle = await generateBundle({ talos: 'v1.13.9', serviceAccountKey: 'ecdsa-p256', ...making });
const rotating = await beginRotation(
  bundle,
  { request: 'trustd-token', names: ['trustd-token'] },
  { ...making, talos: 'v1.13.9' },
);

function config(token = bundle.trustdinfo.token, acceptedCAs: readonly object[] = []): string {
  return JSON.stringify({ machine: { token, ca: { crt: bundle.certs.os.crt }, acceptedCAs } });
}

function closed(node: string, handshake?: NodeBundleEvidence['handshake']): NodeBundleEvidence {
  return { node, isControlPlane: node.startsWith('cp'), handshake, match: undefined };
}

function holds(node: string, configs = [config()], wanted = config()): NodeBundleEvidence {
  return { ...closed(node, 'accepted'), match: matchBundle(configs, bundle, wanted) };
}

const OTHER = config('other');
const SECOND_CA = config(undefined, [{ crt: bundle.certs.etcd.crt }]);

test.each<[SecretName, string, string, NodeBundleEvidence[]]>([
  ['trustd-token', 'unknown', 'no node answers', [closed('cp-1')]],
  ['trustd-token', 'unknown', 'a patch sets it', [holds('cp-1', [OTHER], OTHER)]],
  ['trustd-token', 'current', 'only a worker differs', [holds('cp-1'), holds('w-1', [OTHER])]],
  ['trustd-token', 'outdated', 'only a worker answers, and differs', [closed('cp-1'), holds('w-1', [OTHER])]],
  ['trustd-token', 'outdated', 'one control plane differs', [holds('cp-1'), holds('cp-2', [OTHER])]],
  ['trustd-token', 'outdated', 'another one is staged', [holds('cp-1', [config(), OTHER])]],
  ['talos-ca', 'outdated', 'the control planes that answer refuse it', [closed('cp-1', 'refused'), closed('cp-2')]],
  ['talos-ca', 'outdated', 'another rotation is halfway', [closed('cp-1', 'refused'), holds('cp-2', [SECOND_CA])]],
  [
    'talos-ca',
    'current',
    'one control plane is foreign',
    [closed('cp-1', 'refused'), holds('cp-2', [SECOND_CA], SECOND_CA)],
  ],
  ['talos-ca', 'unknown', 'only a worker refuses it', [closed('cp-1'), closed('w-1', 'refused')]],
])('the %s is %s when %s', (name, state, _, witnesses) => {
  expect(judgeBundle('secrets.yaml', bundle, witnesses).secrets).toContainEqual(
    expect.objectContaining({ name, state }),
  );
});

test('both values of an unfinished rotation belong to the bundle', () => {
  const next = config(rotating.ichor?.rotation?.next['trustd-token']?.key);
  const witness = { ...closed('cp-1', 'accepted'), match: matchBundle([config(), next], rotating, config()) };

  expect(judgeBundle('secrets.yaml', rotating, [witness]).secrets).toContainEqual({
    name: 'trustd-token',
    state: 'in-rotation',
    differsOn: [],
  });
});
