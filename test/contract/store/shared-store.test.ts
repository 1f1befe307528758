/** The store on the simulated API server. */
import { answerKubernetes } from '../../../src/sim/cluster/api-server.ts';
import { operatorWorld } from '../../support/example-world.ts';
import { describeSharedStore } from './shared-store.ts';

const home = await operatorWorld({ controlPlanes: 1 });
await home.apply();
const clientCertificate = home.kubernetesCredentials.certPem;
let count = 0;

describeSharedStore('simulator', {
  transport: {
    send: async (request) => answerKubernetes(home.simulation, 'cp-1', { ...request, clientCertificate }),
    close() {},
  },
  namespace: async () => `store-${(count += 1)}`,
});
