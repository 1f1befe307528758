/** Ichor up to 0.6.0 misread these patches. `apply` corrects its nodes; an unattended run leaves reboots, addresses and mounts to a person. */
import { expect, test } from 'vitest';
import { wantedImages } from '../../../../src/images/node-image.ts';
import { unattendedSubplan } from '../../../../src/lifecycle/core/plan/unattended.ts';
import { variedFile } from '../../../support/checked.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const MOUNT =
  'kubelet: { extraMounts: [{ destination: /var/lib/x, type: bind, source: /var/lib/x, options: [bind] }] }';
const OPEN = 'limits: { windows: [{ hours: "00:00-23:59", timezone: UTC }] }';

async function leftToPerson(world: OperatorWorld): Promise<string> {
  const { plan, observation } = await world.plan();
  expect(plan.steps).not.toEqual([]);
  return (unattendedSubplan(plan, { cluster: world.cluster, observation }).left ?? []).map(({ why }) => why).join('\n');
}

async function expectCorrection(world: OperatorWorld): Promise<void> {
  expect(await leftToPerson(world)).toContain('Ichor up to 0.6.0');
  const { exit, message } = await world.apply();
  expect(exit, message).toBe(0);
  expect((await world.plan()).plan.steps).toEqual([]);
}

test('the installer beside a mount is installed, and its later versions unattended', async () => {
  const inside = await operatorWorld(
    variedFile(
      OPEN,
      `talos: v1.14.6, cp: { image: { extensions: [iscsi-tools] } }, w: { patches: [{ machine: { ${MOUNT} } }] }`,
    ),
  );
  await inside.apply();
  const image = wantedImages(inside.cluster).get('cp')?.installer;
  const on = (talos: string) =>
    operatorWorld(
      variedFile(
        OPEN,
        `talos: v1.14.6, cp: { image: { extensions: [iscsi-tools] } }, w: { talos: ${talos}, patches: [{ machine: { ${MOUNT}, install: { image: "${image?.replace('v1.14.6', talos)}" } } }] }`,
      ),
      { inside },
    );

  await expectCorrection(await on('v1.14.6'));

  expect(await leftToPerson(await on('v1.14.7'))).not.toContain('Ichor up to');
});

test.each([
  ['validSubnets', 'tailscale: { authKey: { env: KEY } }', /^ {8}nodeIP:\n( {12}.*\n)+/m],
  ['/var/lib/longhorn', 'longhorn: {}', /^ {8}extraMounts:\n( {12}.*\n)+/m],
])('the setting that a comment with %s has suppressed is added', async (word, feature, setting) => {
  const file = variedFile(
    OPEN,
    `w: { features: { ${feature} }, patches: ["machine: { nodeLabels: { a: b } } # ${word}"] }`,
  );
  const inside = await operatorWorld(file, { edit: (config) => config.replace(setting, '') });
  await inside.apply();

  await expectCorrection(await operatorWorld(file, { inside }));
});
