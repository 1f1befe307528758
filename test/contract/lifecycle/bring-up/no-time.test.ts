/** A machine without time is not installed, unless its config may cure that. */
import { expect, test } from 'vitest';
import { INIT, machine, site, type Site } from '../../../support/onboarding-site.ts';
import { machineAt } from '../../../../src/sim/transports/reach.ts';

const NTP = 'time.cloudflare.com';
const NTS = 'time.cloudflare.com:4460';

async function withoutTime(talos: string, server: string): Promise<Site> {
  const own = await site(machine(51, { media: { talos } }));
  own.simulation.fault('m51', { kind: 'time-server-silent', server });
  expect(await own.ichor(`${INIT} 1 --first-address 10.0.4.11`)).toContain('warning: cp-1 gets no time');
  return own;
}

test.each([
  ['v1.12.11', NTP, '10.0.4.254'],
  ['v1.14.7', NTS, NTP],
])(
  'on %s with a silent %s, every view warns, apply stops, and the time server %s cures it',
  async (talos, silent, cure) => {
    const { ichor, edit } = await withoutTime(talos, silent);

    for (const said of [await ichor('check --live'), await ichor('plan', 4), await ichor('apply --yes', 4)]) {
      expect(said).toContain('gets no time');
      expect(said.includes('4460')).toBe(silent === NTS);
    }

    expect(await ichor('status', 3)).toContain('in maintenance mode');

    edit(({ network }) => (network['timeservers'] = [cure]));
    expect(await ichor('apply --yes')).not.toContain('no time');
  },
);

test.each<[string, object, object]>([
  ['another gateway', { gateway: '10.0.4.1' }, {}],
  ['other name servers', { nameservers: ['9.9.9.9'] }, {}],
  ['no time sync', {}, { patches: [{ machine: { time: { disabled: true } } }] }],
  ['a boot timeout', {}, { patches: [{ machine: { time: { bootTimeout: '2m' } } }] }],
  ['a PTP device', {}, { patches: [{ machine: { time: { servers: ['/dev/ptp0'] } } }] }],
])('a file with %s gets no warning', async (_, network, more) => {
  const { ichor, edit } = await withoutTime('v1.13.9', NTP);

  edit((file) => Object.assign(file, more, { network: { ...file.network, ...network } }));

  expect(await ichor('plan', 2)).not.toContain('no time');
});

test.each([
  [NTP, { timeservers: [NTP] }],
  [NTS, { nameservers: ['9.9.9.9'] }],
])('with a silent %s, the machine shows before its install that %j is no cure', async (silent, settings) => {
  const { ichor, edit } = await withoutTime('v1.14.7', silent);

  edit(({ network }) => Object.assign(network, settings));

  const said = await ichor('apply --yes', 4);
  expect(said).toMatch(/gets no time[^]*Nothing was sent/);
  expect(said).not.toMatch(/Talos API|checks cannot run/);
});

test('a machine that has just booted gets a minute', async () => {
  const { ichor, simulation, wait } = await withoutTime('v1.14.7', NTP);
  simulation.power('m51', 'off');
  simulation.power('m51', 'on');
  while (machineAt(simulation, '10.0.4.51')?.run.stage !== 'maintenance') await wait(1_000);

  const said = await ichor('apply --yes --at cp-1=10.0.4.51', 4);

  expect(said).not.toContain('[no-time]');
  expect(said).toMatch(/to get its time[^]*Nothing was sent/);
});

test('a file that accepts the warning installs, and the hints of its wait fit', async () => {
  const { ichor, edit } = await withoutTime('v1.14.7', NTS);
  edit((file) => (file['accept'] = [{ rule: 'no-time', reason: 'the port opens tonight' }]));

  const said = await ichor('apply --yes', 5);

  expect(said).toMatch(/time is not in sync[^]*NTS needs TCP port 4460/);
  expect(said).not.toContain('forget:');
});
