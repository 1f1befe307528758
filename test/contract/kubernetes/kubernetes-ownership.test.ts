import { createInProcessKubernetesConnector } from '../../../src/kubernetes/in-process.ts';
import { createInProcessNetwork } from '../../../src/sim/transports/in-process.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { describeOwnership } from './kubernetes-ownership.ts';

const simulated = await operatorWorld({ controlPlanes: 1 });
await simulated.apply();
const { clock, simulation, kubernetesCredentials } = simulated;
const session = createInProcessKubernetesConnector(clock, createInProcessNetwork(simulation)).connect(
  { host: '10.0.4.101', port: 6443 },
  kubernetesCredentials,
);

describeOwnership('simulator', () => ({
  session,
  // A moment passes between two calls, as it does in the world.
  async run(task) {
    const result = await clock.run(task);
    await clock.advance(100);
    return result;
  },
}));
