/** `ichor watch --apply` on several clusters, with local files. */
import { expect, test } from 'vitest';
import { watchedFleet } from '../../../support/watched-fleet.ts';

test('production gets a change only when staging has it and is healthy', async () => {
  const fleet = await watchedFleet({ production: 1, staging: 4 });
  const watch = await fleet.watch('--apply --order staging --alert-after 0', {
    env: { ICHOR_UI_TOKEN: 'a'.repeat(40) },
  });
  const events = (): string[] =>
    watch.lines
      .map((line) => JSON.parse(line))
      .flatMap(({ event, cluster }) => (/^apply-(running|applied)/.test(event) ? `${cluster} ${event}` : []));
  await fleet.clock.until(() => events().length === 2);

  fleet.simulation('staging').power('node-3', 'off');
  await watch.looks('staging', 2);
  for (const name of ['staging', 'production'])
    fleet.write(`clusters/${name}.yaml`, `${fleet.texts[name]}\nannotations: { site: a }\n`);
  await fleet.clock.until(() => watch.logged('apply-waiting', 'production').length > 0);
  await watch.looks('production', 5);

  expect(watch.logged('apply-waiting', 'production')[0].msg).toContain('staging must be updated first');
  expect(await watch.metrics()).toContain('ichor_apply_state{cluster="production",state="waiting"} 1');
  expect(events()).not.toContain('production apply-running');
  expect(watch.logged('apply-waiting', 'production')[0].fix).toBeUndefined();
  expect(watch.logged('alert-firing', 'production')).toEqual([]);
  expect(await watch.metrics()).not.toContain('problem="Drift"');

  fleet.simulation('staging').power('node-3', 'on');
  await fleet.clock.until(() => watch.logged('apply-applied', 'production').length === 2);

  expect(events().slice(-3)).toEqual(['staging apply-applied', 'production apply-running', 'production apply-applied']);
  for (const [flags, words] of [
    ['--apply --order stage', '--order lists stage, which is not a watched cluster'],
    ['--order staging', '--order has no effect without --apply'],
    ['--allow-exec', '--allow-exec has no effect without --git'],
  ])
    await expect(fleet.watch(flags)).rejects.toThrow(words);
});

test('a revert ends the wait for a change that never takes effect, and a change of no meaning does not', async () => {
  const fleet = await watchedFleet({ home: 4 });
  const watch = await fleet.watch('--apply --interval 20');
  const notes = (text: string) => watch.logged('note').filter(({ msg }) => msg.includes(text));
  await fleet.clock.until(() => watch.logged('apply-applied').length === 1);
  const bad = `${fleet.texts['home']}\nlimits: { onFailure: stop }\npatches: [{ cluster: { apiServer: { extraArgs: { bind-address: 127.0.0.1 } } } }]\n`;

  fleet.write('clusters/home.yaml', bad);
  await fleet.clock.until(() => notes('waiting for kube-apiserver').length > 0);
  fleet.write('clusters/home.yaml', `${bad}# A comment.\n`);
  await watch.looks('home', 2);
  expect(notes('The run was stopped')).toEqual([]);

  fleet.write('clusters/home.yaml', fleet.texts['home'] ?? '');
  await fleet.clock.until(() => watch.logged('apply-applied').length === 2);

  expect(notes('The run was stopped')).toHaveLength(1);
  expect(watch.logged('apply-failed')).toEqual([]);
}, 180_000);
