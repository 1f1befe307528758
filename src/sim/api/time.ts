/** TimeService: the node queries a time server, which works only if its network can reach that server. */
import { isIP } from 'node:net';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError, type ServiceImpl } from '@connectrpc/connect';
import type { TimeSchema, TimeService } from '../../gen/proto/time/time_pb.ts';
import { isInside } from '../../spec/ip.ts';
import { sleep } from '../../base/system.ts';
import type { MachineView } from '../machine/view.ts';
import { unary, type Call, type ServedNode } from './call.ts';

/** The query timeout of github.com/beevik/ntp. */
const TIMEOUT_MS = 5_000;

export function timeService(served: ServedNode): ServiceImpl<typeof TimeService> {
  const service = 'time.TimeService';
  return {
    time: unary(served, { service, method: 'Time' }, (call) =>
      queryTimeServer(call, call.view().network.timeservers[0] ?? ''),
    ),
    timeCheck: unary(served, { service, method: 'TimeCheck' }, (call, request) =>
      queryTimeServer(call, request.server),
    ),
  };
}

async function queryTimeServer(call: Call, server: string): Promise<MessageInitShape<typeof TimeSchema>> {
  const why = whyUnanswered(call.view(), server);
  if (why !== undefined) {
    if (!why.endsWith('no such host')) await sleep(call.simulation.clock, TIMEOUT_MS, call.signal);
    throw new ConnectError(`error querying NTP server "${server}": ${why}`, Code.Unknown);
  }

  const { now, machine } = call.view();
  return { server, localtime: timestampFromMs(now + machine.clockSkewMs), remotetime: timestampFromMs(now) };
}

/** The error text that Go would give, or undefined if the server answers. */
function whyUnanswered({ network, machine }: MachineView, server: string): string | undefined {
  const { addresses, hasResolver, hasWayOut } = network;
  const own = addresses.find(({ source, isLost }) => source !== 'vip' && isLost !== true);
  const from = `read udp ${own?.ip ?? '0.0.0.0'}:40123`;
  if (isIP(server) === 0 && !(hasResolver && hasWayOut)) {
    return `lookup ${server} on 127.0.0.53:53: server misbehaving`;
  }

  if (server.endsWith('.invalid.')) return `lookup ${server} on 127.0.0.53:53: no such host`;

  const isInLocalSubnet = own !== undefined && isInside(server, `${own.ip}/${own.prefix}`);
  const isSilent = machine.silentTimeServers?.includes(server) === true;
  return (hasWayOut || isInLocalSubnet) && !isSilent ? undefined : `${from}->${server}:123: i/o timeout`;
}
