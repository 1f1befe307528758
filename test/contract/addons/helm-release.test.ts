/** The life of a chart in the simulator. */
import { simulatedAddons } from '../../../src/app/runs/addon-sources.ts';
import { createInProcessNetwork } from '../../../src/sim/transports/in-process.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { createInProcessKubernetesConnector } from '../../../src/kubernetes/in-process.ts';
import { testReleaseLife } from './helm-release.ts';

const world = await operatorWorld({ controlPlanes: 1 });
await world.apply();
const { clock, simulation, kubernetesCredentials } = world;
const connector = createInProcessKubernetesConnector(clock, createInProcessNetwork(simulation));
const session = connector.connect({ host: '10.0.4.101', port: 6443 }, kubernetesCredentials);
const flannel = { apiVersion: 'apps/v1', plural: 'daemonsets', namespace: 'kube-system', name: 'kube-flannel' };
await clock.run(session.objects.get(flannel).then((live) => session.objects.remove(flannel, live?.metadata.uid ?? '')));

testReleaseLife({
  session,
  clock,
  helm: simulatedAddons.helm,
  repository: 'https://charts.example',
  pauseMs: 1_000,
  async run(task) {
    const result = await clock.run(task);
    await clock.advance(1_000);
    return result;
  },
});
