/** A plan names what is known against the release that it brings, and says nothing of one that the cluster runs. */
import { expect, test } from 'vitest';
import { renovateConfig } from '../../../../src/app/outdated/renovate.ts';
import { once } from '../../../../src/base/once.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { broughtUp, edited } from '../../../support/edited-cluster.ts';

const RULES = /^(talos-known-bad|later-patch-release|minor-without-support)$/;

function file(talos: string, kubernetes: string): string {
  return fileOf({ controlPlanes: 1, workers: 0, talos }).replace(/^kubernetes: .*/m, `kubernetes: ${kubernetes}`);
}

const running = once(() => broughtUp(file('v1.12.1', 'v1.34.1')));

test.each([
  ['v1.12.1', 'v1.34.1', []],
  ['v1.12.11', 'v1.34.1', [/^Talos 1\.12 no longer receives/]],
  ['v1.13.1', 'v1.34.1', [/withdrew/, /^Talos v1\.13\.1 has a later patch release/, /^Talos 1\.13 no longer receives/]],
  ['v1.14.9', 'v1.34.1', []],
  ['v1.12.1', 'v1.34.3', [/^Kubernetes v1\.34\.3 has a later/, /^Kubernetes 1\.34 no longer receives/]],
  ['v1.14.9', 'v1.36.8', []],
])('the plan for Talos %s and Kubernetes %s has the findings %s', async (talos, kubernetes, messages) => {
  const world = await edited(file(talos, kubernetes), {}, running);

  const { plan } = await world.plan();

  const found = plan.findings.filter(({ rule }) => RULES.test(rule)).map(({ message }) => message);
  expect(found).toEqual(messages.map((pattern) => expect.stringMatching(pattern)));
});

test('Renovate waits a week, and still proposes a version whose source has no dates', () => {
  expect(renovateConfig()).toMatchObject({
    packageRules: expect.arrayContaining([
      expect.objectContaining({ minimumReleaseAge: '7 days', minimumReleaseAgeBehaviour: 'timestamp-optional' }),
    ]),
  });
});
