/** Waves of nodes and maintenance windows: what waits, what does not, and that nothing begins that would end too late. */
import { beforeAll, describe, expect, test } from 'vitest';
import { callsInTurn, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import type { RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';

const MINUTE = 60_000;

function file(talos: string, limits: string, more = ''): string {
  return `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
scheduling: true
limits: ${limits}
${more}
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.111, mac: "00:23:24:00:00:11", labels: { site: b }, install: { disk: { serial: S11 } } }
  w-2: { role: worker, platform: metal, address: 10.0.4.112, mac: "00:23:24:00:00:12", install: { disk: { serial: S12 } } }
`;
}

function world(text: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  return operatorWorld({ text }, { ...options, confirmed: [...(options.confirmed ?? []), 'reboot:cp-1'] });
}

/** A window of every day that opens so many minutes from now. */
function windowIn({ clock }: OperatorWorld, minutes: number, lasts: number): string {
  const text = (moment: number): string => new Date(moment).toISOString().slice(11, 16);
  const opens = clock.now() + minutes * MINUTE;
  return `{ hours: "${text(opens)}-${text(opens + lasts * MINUTE)}", timezone: UTC }`;
}

describe('outside of its maintenance window', () => {
  // The change that needs no window, and one of the image, which the nodes do not have until then.
  const more =
    'patches: [{ machine: { sysctls: { vm.max_map_count: "262144" } } }]\nimage: { extensions: [iscsi-tools] }';
  let before: OperatorWorld;
  let after: OperatorWorld;
  let early: RunResult;

  beforeAll(async () => {
    before = await world(file('v1.13.8', '{}'));
    await before.apply();
    const limits = `{ windows: [${windowIn(before, 300, 120)}], waves: [{ nodes: [w-2] }, { labels: { site: b } }] }`;
    after = await world(file('v1.13.9', limits, more), { inside: before });
  });

  test('the plan shows what waits and until when, and apply does the rest', async () => {
    const { plan } = await after.plan();
    early = await after.apply();

    expect(
      plan.steps
        .filter(({ kind }) => kind !== 'probe-pods')
        .map(({ id }) => id)
        .toSorted(),
    ).toEqual(['cp-1', 'w-1', 'w-2'].map((name) => `change-config/${name}`));
    expect(plan.held?.map(({ step }) => step.id)).toEqual(['upgrade/w-2', 'upgrade/w-1', 'upgrade/cp-1']);
    expect(plan.held?.[0]?.until).toMatch(/^\w{3} \d{4}-\d\d-\d\d \d\d:\d\d UTC$/);
    expect(early).toMatchObject({ exit: 2, message: expect.stringContaining('wait for a maintenance window') });
    expect(callsInTurn(before, 'Upgrade')).toEqual([]);
    expect((await after.plan()).plan.steps).toEqual([]);
  });

  test('in it the same command goes wave by wave', async () => {
    await after.clock.advance(310 * MINUTE);
    const result = await after.apply();

    expect(result.exit, result.message).toBe(0);
    expect(callsInTurn(before, 'Upgrade')).toEqual(['w-2 Upgrade 1', 'w-1 Upgrade 1', 'cp-1 Upgrade 1']);
  });

  test('what would end after the window does not begin, unless somebody wants it now', async () => {
    // Windows begin and end at whole minutes.
    await before.clock.advance(MINUTE - (before.clock.now() % MINUTE));
    // An upgrade is expected to take 8 minutes, and the first one takes more than one.
    const limits = `{ windows: [${windowIn(before, -1, 10)}] }`;
    const newer = await world(file('v1.13.10', limits, more), { inside: before });
    const late = await newer.apply();
    const begun = callsInTurn(before, 'Upgrade').filter((call) => call.endsWith(' 2'));
    const now = await world(file('v1.13.10', limits, more), { inside: before, confirmed: ['skip:window'] });
    const rest = await now.apply();

    expect(late).toMatchObject({ exit: 2, message: expect.stringContaining('maintenance window') });
    expect(begun).toEqual(['cp-1 Upgrade 2']);
    expect(rest.exit, rest.message).toBe(0);
  });
});
