/** A client for a control plane's trustd, which signs certificates for workers that present the cluster's token. */
import type { Clock } from '../base/system.ts';
import { SecurityService } from '../gen/proto/security/security_pb.ts';
import { Caller } from './caller.ts';
import type { NodeChannel } from './channel.ts';
import { DEADLINES_MS } from './deadlines.ts';
import { isTalosError } from './errors.ts';
import type { TalosTarget, TrustdSession } from './port.ts';
import { describeTarget } from './session.ts';

export function createTrustdSession(clock: Clock, target: TalosTarget, channel: NodeChannel): TrustdSession {
  const caller = new Caller({ clock, channel, node: describeTarget(target) });
  return {
    // Sends an empty signing request, so no certificate is issued. trustd checks the token first, so `invalid-argument` means that the token
    // was accepted.
    async acceptsToken(token, options) {
      try {
        await caller.unary({
          call: 'Certificate',
          deadlineMs: DEADLINES_MS.read,
          options,
          run: ({ signal }) => caller.client(SecurityService).certificate({}, { signal, headers: { token } }),
        });
        return true;
      } catch (reason) {
        if (isTalosError(reason, 'invalid-argument', 'permission-denied'))
          return reason.talosCode === 'invalid-argument';
        throw reason;
      }
    },
    close: () => channel.close(),
    [Symbol.dispose]() {
      this.close();
    },
  };
}
