import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { answerDhcp, type Answer, type BootPlan, type DhcpQuery, type PastReply } from './answer.ts';
import {
  MESSAGE_TYPE,
  OPTION,
  parseDhcpMessage,
  serializeDhcpMessage,
  decodeTextOption,
  type DhcpMessage,
} from './message.ts';

const FIRMWARE: Readonly<Record<string, string>> = JSON.parse(
  readFileSync(new URL('../../../test/fixtures/dhcp/firmware.json', import.meta.url), 'utf8'),
);
const server = { address: '10.0.4.2', http: 'http://10.0.4.2:8080' };
const SCRIPT = 'http://10.0.4.2:8080/boot.ipxe';

function sent(name: string): DhcpMessage {
  const message = parseDhcpMessage(Buffer.from(FIRMWARE[name] ?? '', 'hex'));
  if (message === undefined) throw new Error(`no message ${name}`);
  return message;
}

function ask(message: DhcpMessage, changes: Partial<DhcpQuery> = {}): Answer {
  const plan: BootPlan = { kind: 'script', why: 'it is cp-1' };
  return answerDhcp({ message, port: 67, server, planFor: () => plan, pastReplies: [], now: 0, ...changes });
}

/** The answer as the machine reads it off the wire. */
function heard(answer: Answer): DhcpMessage {
  const message = answer.kind === 'reply' ? parseDhcpMessage(serializeDhcpMessage(answer.message)) : undefined;
  if (message === undefined) throw new Error(`no reply: ${JSON.stringify(answer)}`);
  return message;
}

describe('the reply to a boot request', () => {
  it.each([
    ['ipxe-rom-bios', SCRIPT, 'PXEClient'],
    ['undionly-after-chain', SCRIPT, 'PXEClient'],
    ['ovmf-pxe', 'snponly.efi', 'PXEClient'],
    ['aavmf-pxe', 'arm64/snponly.efi', 'PXEClient'],
    ['ovmf-http', 'http://10.0.4.2:8080/ipxe/snponly.efi', 'HTTPClient'],
    ['aavmf-http', 'http://10.0.4.2:8080/ipxe/arm64/snponly.efi', 'HTTPClient'],
  ])('points %s to %s', (name, file, vendorClass) => {
    const message = heard(ask(sent(name)));

    expect(message).toMatchObject({ op: 2, xid: sent(name).xid, yiaddr: '0.0.0.0', siaddr: '10.0.4.2', file });
    expect(message.chaddr).toEqual(sent(name).chaddr);
    expect(decodeTextOption(message.options.get(OPTION.bootFile))).toBe(file);
    expect(decodeTextOption(message.options.get(OPTION.vendorClass))).toBe(vendorClass);
    expect(message.options.get(OPTION.messageType)).toEqual(Uint8Array.of(MESSAGE_TYPE.offer));
    expect(message.options.get(OPTION.serverIdentifier)).toEqual(Uint8Array.of(10, 0, 4, 2));
    expect(message.options.get(OPTION.uuid)).toEqual(sent(name).options.get(OPTION.uuid));
  });

  it("sets a priority for iPXE, which would otherwise use the router's boot file", () => {
    expect(heard(ask(sent('undionly-after-chain'))).options.get(OPTION.ipxe)).toEqual(Uint8Array.of(1, 1, 1));
    expect(heard(ask(sent('ovmf-pxe'))).options.has(OPTION.ipxe)).toBe(false);
  });

  it('has the MAC and UUID in the format that iPXE, dmidecode and Talos use', () => {
    expect(ask(sent('ovmf-pxe'))).toMatchObject({
      client: { mac: '00:23:24:00:00:01', uuid: '4c4c4544-0042-3510-8052-b4c04f500001' },
    });
  });

  it('on port 4011 is an ACK to the sender, with the same file as the first reply', () => {
    const pastReplies: readonly PastReply[] = [{ file: 'other.efi', xid: 1, time: 0 }];
    const answer = ask(sent('ovmf-pxe-4011'), { port: 4011, pastReplies });

    expect(answer).toMatchObject({ to: 'sender', file: 'other.efi' });
    expect(heard(answer).options.get(OPTION.messageType)).toEqual(Uint8Array.of(MESSAGE_TYPE.ack));
    expect(ask(sent('ovmf-pxe-4011'))).toEqual({ kind: 'ordinary' });
  });

  it('goes to the relay that forwarded the request, and echoes the relay agent option', () => {
    const relayed = sent('ovmf-pxe');
    const options = new Map(relayed.options).set(OPTION.relayAgent, Uint8Array.of(1, 1, 7));
    const answer = ask({ ...relayed, giaddr: '10.0.9.1', hops: 1, options });

    expect(answer).toMatchObject({ to: 'relay' });
    expect(heard(answer).options.get(OPTION.relayAgent)).toEqual(Uint8Array.of(1, 1, 7));
    expect(heard(answer).giaddr).toBe('10.0.9.1');
  });

  it('can send both PXE and HTTP boot clients to their disk', () => {
    const planFor = (): BootPlan => ({ kind: 'disk', why: 'it is installed' });
    const pxe = heard(ask(sent('ovmf-pxe'), { planFor }));

    expect(pxe.file).toBe('');
    expect(pxe.options.has(OPTION.bootFile)).toBe(false);
    expect([...(pxe.options.get(OPTION.vendorSpecific) ?? [])].slice(0, 12)).toEqual([
      6, 1, 3, 8, 7, 0, 0, 1, 10, 0, 4, 2,
    ]);
    expect(heard(ask(sent('ovmf-http'), { planFor })).file).toBe('http://10.0.4.2:8080/boot-from-disk.efi');
  });

  it("points Secure Boot firmware directly to the signed image, over the firmware's protocol", () => {
    const planFor = (): BootPlan => ({ kind: 'image', path: 'assets/talos/uki.efi', why: '' });

    expect(heard(ask(sent('ovmf-pxe'), { planFor })).file).toBe('assets/talos/uki.efi');
    expect(heard(ask(sent('ovmf-http'), { planFor })).file).toBe('http://10.0.4.2:8080/assets/talos/uki.efi');
  });

  it('offers another file during a boot loop, and finally falls back to the disk', () => {
    const pastReplies: PastReply[] = [];
    const files: string[] = [];

    for (let xid = 1; xid <= 8; xid += 1) {
      const answer = ask({ ...sent('ipxe-rom-bios'), xid }, { pastReplies, now: xid * 1000 });
      if (answer.kind !== 'reply') throw new Error('silent');
      files.push(answer.file);
      // Each request is sent twice, as firmware does when it gets no reply.
      for (let times = 0; times < 2; times += 1) pastReplies.push({ file: answer.file, xid, time: xid * 1000 });
    }

    const binary = 'tftp://10.0.4.2/chain/undionly.kpxe';

    expect(files).toEqual([SCRIPT, SCRIPT, SCRIPT, binary, SCRIPT, binary, binary, '']);
    expect(ask(sent('ipxe-rom-bios'), { pastReplies, now: 120_000 })).toMatchObject({ file: SCRIPT });
  });

  it("offers our iPXE binary immediately if the client's iPXE lacks HTTP support", () => {
    const message = sent('ipxe-rom-bios');
    const options = new Map(message.options).set(OPTION.ipxe, Uint8Array.of(0x15, 1, 1));

    expect(ask({ ...message, options })).toMatchObject({ file: 'tftp://10.0.4.2/chain/undionly.kpxe' });
  });
});

describe('no reply is sent', () => {
  it('to an unsupported or ignored boot client, and the reason is reported', () => {
    const message = sent('ovmf-pxe');
    const as = (type: number): DhcpMessage => ({
      ...message,
      options: new Map(message.options).set(OPTION.architecture, Uint8Array.of(0, type)),
    });

    expect(ask(as(6))).toMatchObject({ kind: 'silent', why: '32-bit UEFI: Talos does not support this firmware' });
    expect(ask(as(99))).toMatchObject({ kind: 'silent', why: 'architecture 99: Talos does not support this firmware' });
    expect(ask(message, { planFor: () => ({ kind: 'ignore', why: 'no node' }) })).toMatchObject({ why: 'no node' });
  });

  it('to ordinary clients, to servers, or to requests meant for the DHCP server', () => {
    const message = sent('ovmf-pxe');
    const options = new Map(message.options);
    options.delete(OPTION.vendorClass);
    const request = new Map(message.options).set(OPTION.messageType, Uint8Array.of(MESSAGE_TYPE.request));

    expect(ask({ ...message, options })).toEqual({ kind: 'ordinary' });
    expect(ask({ ...message, op: 2 })).toEqual({ kind: 'ordinary' });
    expect(ask({ ...message, options: request })).toEqual({ kind: 'ordinary' });
  });
});
