import { createInProcessKubernetesConnector } from '../../../src/kubernetes/in-process.ts';
import { createInProcessNetwork } from '../../../src/sim/transports/in-process.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { describeEvictions } from './evictions.ts';

const { apply, clock, simulation, kubernetesCredentials } = await operatorWorld({ controlPlanes: 1 });
await apply();
const session = createInProcessKubernetesConnector(clock, createInProcessNetwork(simulation)).connect(
  { host: '10.0.4.101', port: 6443 },
  kubernetesCredentials,
);

describeEvictions('simulator', () => ({ session, run: (task) => clock.run(task), node: 'cp-1' }));
