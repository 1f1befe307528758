import { beforeEach, describe, expect, it } from 'vitest';
import { answerLeaseRequest, networkOfClient, type LeaseAnswer, type LeaseQuery, type LeasedNetwork } from './full.ts';
import { LeaseBook, ipv4ToNumber, type LeasePlan } from './leases.ts';
import {
  addressBytes,
  addressText,
  MESSAGE_TYPE,
  NO_ADDRESS,
  OPTION,
  parseDhcpMessage,
  serializeDhcpMessage,
  type DhcpMessage,
} from './message.ts';

const CP_1 = '00:23:24:00:00:01';
const PHONE = '02:00:00:00:00:aa';
const PLAN: LeasePlan = {
  from: ipv4ToNumber('10.0.4.50'),
  to: ipv4ToNumber('10.0.4.52'),
  reserved: new Map([[CP_1, { address: '10.0.4.101', name: 'cp-1' }]]),
  taken: new Set(['10.0.4.51']),
};

let now: number;
let kept: Map<string, string>;
let book: LeaseBook;
const open = (): LeaseBook =>
  new LeaseBook({ plan: () => PLAN, kept, now: () => now, onLease: (mac, address) => kept.set(mac, address) });
beforeEach(() => {
  now = 0;
  kept = new Map();
  book = open();
});

interface Sent extends Partial<DhcpMessage> {
  readonly asks?: string;
  readonly to?: string;
}

function send(
  mac: string,
  type: number,
  { asks, to, ...fields }: Sent = {},
  where: Partial<LeasedNetwork> = {},
): LeaseAnswer {
  const options = new Map<number, Uint8Array>([
    [OPTION.messageType, Uint8Array.of(type)],
    [OPTION.clientIdentifier, Uint8Array.of(1, 2)],
    ...(asks === undefined ? [] : ([[OPTION.requestedAddress, addressBytes(asks)]] as const)),
    ...(to === undefined ? [] : ([[OPTION.serverIdentifier, addressBytes(to)]] as const)),
  ]);
  const message: DhcpMessage = {
    op: 1,
    hardwareType: 1,
    hops: 0,
    xid: 7,
    secs: 0,
    flags: 0,
    ciaddr: NO_ADDRESS,
    yiaddr: NO_ADDRESS,
    siaddr: NO_ADDRESS,
    giaddr: NO_ADDRESS,
    chaddr: Buffer.from(mac.replaceAll(':', ''), 'hex'),
    sname: '',
    file: '',
    options,
    ...fields,
  };
  const question: LeaseQuery = {
    message,
    server: { address: '10.0.4.2', http: '' },
    book,
    network: {
      subnet: '10.0.4.0/24',
      gateway: '10.0.4.1',
      nameservers: ['1.1.1.1', '8.8.8.8'],
      nameOf: (one) => PLAN.reserved.get(one)?.name,
    },
    ...where,
  };

  return answerLeaseRequest(question);
}

/** Returns the reply as the machine would parse it off the wire. */
function heard(answer: LeaseAnswer): Readonly<Record<string, unknown>> {
  const message = answer.kind === 'reply' ? parseDhcpMessage(serializeDhcpMessage(answer.message)) : undefined;
  if (answer.kind === 'silent' || message === undefined) return { kind: 'silent' };

  const { options, yiaddr } = message;
  return {
    type: options.get(OPTION.messageType)?.[0],
    yiaddr,
    to: answer.to.address,
    mask: addressText(options.get(OPTION.subnetMask)),
    name: Buffer.from(options.get(OPTION.hostName) ?? []).toString(),
  };
}

const { discover, offer, request, ack, nak, inform, decline, release } = MESSAGE_TYPE;
const SILENT = { kind: 'silent' };
const OURS = { to: '10.0.4.2' };

describe('the full DHCP server', () => {
  it('gives a node its reserved address and name in the four-message exchange of RFC 2131', () => {
    const told = { yiaddr: '10.0.4.101', to: '255.255.255.255', mask: '255.255.255.0', name: 'cp-1' };

    expect(heard(send(CP_1, discover))).toEqual({ type: offer, ...told });
    expect(heard(send(CP_1, request, { asks: '10.0.4.101', ...OURS }))).toEqual({ type: ack, ...told });
    const answer = send(CP_1, request, { asks: '10.0.4.101', ...OURS });
    expect(answer.kind === 'reply' && answer.message.options.get(OPTION.clientIdentifier)).toEqual(Uint8Array.of(1, 2));
  });

  it('gives other machines a stable address from the range, and reports when the range is exhausted', () => {
    const machines = [PHONE, '02:00:00:00:00:ab', '02:00:00:00:00:ac'];
    const given = machines.map((mac) => heard(send(mac, discover))['yiaddr']);

    expect(given.slice(0, 2).toSorted()).toEqual(['10.0.4.50', '10.0.4.52']);
    expect(send(machines[2] ?? '', discover)).toMatchObject({ problem: expect.stringContaining('no address is left') });
    expect(heard(send(PHONE, discover))['yiaddr']).toBe(given[0]);

    now = 60_000;
    expect(heard(send(machines[2] ?? '', discover))['type']).toBe(offer);
  });

  it.each<[string, string, Sent, object]>([
    ['the client accepts another server’s offer', PHONE, { asks: '10.0.4.50', to: '10.0.4.1' }, SILENT],
    ['an unknown machine requests its previous address', PHONE, { asks: '10.0.4.50' }, SILENT],
    ['a node requests its reserved address', CP_1, { asks: '10.0.4.101' }, { type: ack }],
    ['a node requests a different address', CP_1, { asks: '10.0.4.52' }, { type: nak, yiaddr: NO_ADDRESS }],
    ['a lease is renewed', CP_1, { ciaddr: '10.0.4.101' }, { type: ack, to: '10.0.4.101' }],
    [
      'the request came through a relay',
      CP_1,
      { asks: '10.0.4.101', ...OURS, giaddr: '10.0.4.9' },
      { type: ack, to: '10.0.4.9' },
    ],
  ])('replies as the RFC requires when %s', (_name, mac, sent, wanted) => {
    expect(heard(send(mac, request, sent))).toMatchObject(wanted);
  });

  it('avoids a declined address, frees a released one, and answers DHCPINFORM without a lease', () => {
    expect(send(PHONE, decline, { asks: '10.0.4.50' })).toMatchObject({
      problem: expect.stringContaining('10.0.4.50'),
    });
    expect(heard(send(PHONE, discover))['yiaddr']).toBe('10.0.4.52');

    send(PHONE, release);
    expect(heard(send('02:00:00:00:00:ab', discover))['yiaddr']).toBe('10.0.4.52');
    expect(heard(send(PHONE, inform, { ciaddr: '10.0.4.77' }))).toMatchObject({ type: ack, yiaddr: NO_ADDRESS });
  });

  it('remembers its leases after a restart', () => {
    send(PHONE, request, { asks: '10.0.4.52', ...OURS });
    book = open();

    expect(heard(send('02:00:00:00:00:ab', discover, { asks: '10.0.4.52' }))['yiaddr']).toBe('10.0.4.50');
    expect(heard(send(PHONE, request, { asks: '10.0.4.52' }))).toMatchObject({ type: ack });
  });
});

describe('networks behind relays', () => {
  const network = (subnet: string) => ({ network: { subnet, nameservers: [], nameOf: () => undefined }, book });

  it.each([
    ["in the server's own network", { giaddr: NO_ADDRESS, ciaddr: NO_ADDRESS }, '10.0.4.0/24'],
    ['behind a relay', { giaddr: '10.0.9.1', ciaddr: NO_ADDRESS }, '10.0.9.0/24'],
    ['that renews an address from behind a relay', { giaddr: NO_ADDRESS, ciaddr: '10.0.9.50' }, '10.0.9.0/24'],
    ['behind a relay of a network that another server serves', { giaddr: '10.9.0.1', ciaddr: NO_ADDRESS }, undefined],
  ])('the network is looked up for a machine %s', (_name, message, subnet) => {
    const served = ['10.0.4.0/24', '10.0.9.0/24'].map(network);

    expect(networkOfClient(message, served)?.network.subnet).toBe(subnet);
  });

  it('the gateway defaults to the relay, and a renewal that bypasses the relay is ignored because it would drop the gateway', () => {
    const plan = { ...PLAN, from: ipv4ToNumber('10.0.9.50'), to: ipv4ToNumber('10.0.9.50'), reserved: new Map() };
    const far = new LeaseBook({ plan: () => plan, now: () => now, onLease: () => undefined });
    const ask = (type: number, fields: Sent) => send(PHONE, type, fields, { ...network('10.0.9.0/24'), book: far });
    const offered = ask(discover, { giaddr: '10.0.9.1' });

    expect(offered.kind === 'reply' && addressText(offered.message.options.get(OPTION.router))).toBe('10.0.9.1');
    expect(heard(offered)).toMatchObject({ type: offer, yiaddr: '10.0.9.50', to: '10.0.9.1' });
    expect(heard(ask(request, { ciaddr: '10.0.9.50' }))).toEqual(SILENT);
    expect(heard(ask(request, { ciaddr: '10.0.9.50', giaddr: '10.0.9.1' }))).toMatchObject({ type: ack });
  });
});
