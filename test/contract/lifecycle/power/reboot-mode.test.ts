/** Whether a node reboots by kexec or through its firmware. */
import { expect, it, onTestFinished } from 'vitest';
import { simulatedFleet } from '../../../support/simulated-fleet.ts';

// Talos 1.12 upgrades with one call, and 1.13 with an install and a reboot.
it.each([
  ['v1.13.8', 'reboot node-0', '', true],
  ['v1.13.8', 'apply --reboot-mode powercycle', '', false],
  ['v1.12.8', 'apply --reboot-mode powercycle', '', false],
  ['v1.12.8', 'apply, rollback node-0', 'rebootMode: powercycle', false],
])('on Talos %s, `%s` with %j uses kexec: %s', async (talos, commands, key, usesKexec) => {
  const change = (text: string): string =>
    text.replace(/talos: .*\nkubernetes: .*/, `talos: ${talos}\nkubernetes: v1.35.4`);
  const fleet = await simulatedFleet({ home: 1 }, { change });
  onTestFinished(() => fleet.close());
  fleet.write('clusters/home.yaml', `${fleet.texts['home']?.replace(talos, talos.replace(/8$/, '9'))}${key}\n`);
  const simulation = fleet.simulation('home');
  const boots = new Set<string>();
  simulation.onChange(() => {
    for (const job of Object.keys(simulation.view('node-0').machine.jobs)) if (job.endsWith('kernel')) boots.add(job);
  });

  for (const command of commands.split(', ')) {
    const lines: string[] = [];
    const run = fleet.start(`${command} -f clusters/home.yaml --yes --confirm reboot:node-0`, {
      onLine: (line) => lines.push(line),
    });
    expect(await run.ended(), lines.join('\n')).toBe(0);
  }

  expect([...boots]).toEqual([usesKexec ? 'kexec-kernel' : 'kernel']);
});
