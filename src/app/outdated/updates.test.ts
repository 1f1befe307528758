import { expect, test } from 'vitest';
import { variedFile } from '../../../test/support/checked.ts';
import { loadSound } from '../../../test/support/cluster-file.ts';
import { componentsOf } from './components.ts';
import { findUpdate } from './updates.ts';
import { NEWEST } from '../../catalog/versions.ts';
import { NEXT_KUBERNETES, NEXT_TALOS } from '../../../test/support/next-release.ts';

const flux = (version: string): string => `gitops: { flux: { version: ${version} } }`;
const cilium = (version: string): string => `network: { cni: { cilium: { version: ${version} } } }`;

/** The update of a component whose feed has only this release. */
async function updateTo(name: string, version: string, variation: string) {
  const cluster = await loadSound(variedFile('talos: v1.14.7', variation));
  const all = componentsOf(cluster).map((one) => ({ ...one, releases: one.name === name ? [{ version }] : [] }));
  return findUpdate(all.find((one) => one.name === name) ?? expect.unreachable(), all);
}

test.each<[string, string, string, readonly string[]]>([
  ['talos', 'v1.14.8', '', []],
  ['talos', NEXT_TALOS, `talos: v${NEWEST.patch}`, [`not tested with Talos ${NEXT_TALOS}`]],
  ['kubernetes', 'v1.36.8', cilium('1.20.6'), []],
  ['kubernetes', 'v1.37.3', cilium('1.20.6'), ['cilium 1.20 is not tested with Kubernetes 1.37']],
  [
    'kubernetes',
    NEXT_KUBERNETES,
    `talos: ${NEXT_TALOS}, ${cilium('1.20.6')}`,
    [`Kubernetes ${NEXT_KUBERNETES}`, 'up to 1.36'],
  ],
  ['kubernetes', 'v1.37.3', flux('2.9.6'), ['flux 2.9 is not tested with Kubernetes 1.37']],
  ['cilium', '1.21.0', cilium('1.20.6'), ['cilium 1.21 is unknown to Ichor']],
  ['cilium', '1.20.6', `kubernetes: v1.32.13, ${cilium('1.19.12')}`, ['requires 1.33 or later']],
  ['flux', '2.10.1', `kubernetes: v1.37.3, ${flux('2.9.4')}`, []],
  ['flux', '2.11.0', `kubernetes: v1.37.3, ${flux('2.9.4')}`, ['flux 2.11 is unknown to Ichor']],
  ['flux', '2.10.1', flux('2.10.0'), ['requires 1.35 or later']],
])('%s %s is offered to "%s" with the notes %j', async (name, version, variation, notes) => {
  expect(await updateTo(name, version, variation)).toMatchObject({
    compatible: version,
    notTested: notes.map((note) => expect.stringContaining(note)),
  });
});

test.each(['2.10.1', '2.11.0'])('Kubernetes 1.34 holds back Flux %s', async (version) => {
  expect(await updateTo('flux', version, flux('2.9.4'))).toMatchObject({
    compatible: '2.9.4',
    heldBack: { why: `flux ${version} needs Kubernetes >=1.35` },
  });
});
