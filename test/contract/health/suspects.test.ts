/** Where the evidence decides, the doctor's fix names the one cause, and leaves out the guesses that it rules out. */
import { expect, test } from 'vitest';
import { simulatedLab } from '../../support/simulated-lab.ts';

test.each(['1.13.9', '1.14.1'] as const)(
  'a refused label is blamed on Talos %s, and not its neighbour',
  async (talos) => {
    const { lab } = await simulatedLab({ workers: 1, talos });
    const labels = { 'node-role.kubernetes.io/worker': '', tier: 'db' };
    lab.edit((file) => Object.assign(file.nodes['w-1'] ?? {}, { labels }));
    await lab.start('apply --yes').ended;

    const { text } = await lab.ichor('doctor', 3);

    expect(text).toMatch(/The cluster file sets `\S*node-role\.kubernetes\.io\/worker`/);
    expect(text).not.toContain('tier');
  },
);
