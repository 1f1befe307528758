/** `npm run test:talos -- --file cluster.yaml --keep-stack`, with real flannel, Flux and local-path-provisioner. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { publishImages } from '../cluster/images.ts';
import { localPathImage } from '../controllers/images.ts';
import { lendNodes } from '../lab/lent-nodes.ts';
import type { Scenario } from '../lab/scenario.ts';
import { declareFlux, expectServed } from './flux.ts';

export const givenStack: Scenario = {
  name: 'given-stack',
  title: "the run on given machines keeps the file's flannel, Flux and local-path, and a claim outlives a reboot",
  on: { controlPlanes: 1, workers: 0, hasControllers: true, isBlank: true },
  isRealOnly: true,
  // The reboot of the only node happens outside the lab's own commands.
  makesFaults: true,
  // The cluster has other secrets afterwards.
  rearranges: true,
  async run(lab) {
    publishImages(join(lab.folder, 'registry'), [await localPathImage()]);
    lab.writeFile('local-path.yaml', readFileSync('test/talos/controllers/local-path.yaml', 'utf8'));
    await declareFlux(lab);
    lab.edit((file) => (file['features'] = { 'local-path': { install: { manifests: ['local-path.yaml'] } } }));

    const code = await lendNodes(lab.real, ['--keep-stack', '--only=storage', '--confirm=erase:cp-1']);

    const report = readFileSync('tmp/lent/lab/report.md', 'utf8');
    expect(code, report).toBe(0);
    expect(report).toMatch(/\| bring-up \| passed \|.*kube-flannel.*local-path-provisioner.*Flux has applied main@/);
    expect(report).toMatch(/\| storage \| passed \|.*local-path has outlived a reboot of cp-1/);

    await expectServed(lab, 'hello');

    // The run's copy of the file had other references to the same secrets, which the lab's closing plan would show.
    await lab.ichor('apply --yes');
  },
};
