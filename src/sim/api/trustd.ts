/** A simulated trustd that only checks the token. Workers get their certificates another way (`follow-secrets.ts`). */
import { Code, ConnectError, type ConnectRouter } from '@connectrpc/connect';
import { SecurityService } from '../../gen/proto/security/security_pb.ts';
import type { Simulation } from '../simulation.ts';

export function trustdRoutes(simulation: Simulation, machine: string): (router: ConnectRouter) => void {
  return (router) => {
    router.service(SecurityService, {
      certificate({ csr }, { requestHeader }) {
        const token = requestHeader.get('token');
        if (token === null) throw new ConnectError('missing token', Code.Unauthenticated);
        if (token !== simulation.view(machine).machine.run?.config?.facts.secrets.trustdToken)
          throw new ConnectError('invalid token', Code.Unauthenticated);
        if (csr.length === 0) throw new ConnectError('failed to decode CSR', Code.InvalidArgument);
        throw new ConnectError('the simulator does not sign CSRs', Code.Unimplemented);
      },
    });
  };
}
