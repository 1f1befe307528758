/** A simulated PiKVM and Intel AMT, and stand-ins for `ipmitool` and the user's own commands. */
import { SIMULATED_LOGIN } from '../../base/world.ts';
import { json, type Board, type DeviceReply, type HttpDevice, type ProgramReply } from './board.ts';
import { withBasicAuth, withDigestAuth } from './logins.ts';

export function createPikvmDevice(board: Board): HttpDevice {
  const images: Record<string, { complete: boolean }> = {};
  let chosen: string | undefined;

  return withBasicAuth(({ path }) => {
    const { pathname, searchParams: query } = new URL(path, 'https://pikvm');
    const action = query.get('action');
    const image = query.get('image') ?? '';
    const isChange = /set_params|write_remote/.test(pathname);
    if (isChange && board.media !== undefined) return json({ ok: false, result: { error: 'MsdConnectedError' } }, 400);

    if (action === 'off') board.pressButton();
    else if (action !== null) board.power(action === 'on');
    if (pathname === '/api/msd/write_remote') images[image] = { complete: true };
    if (pathname === '/api/msd/set_params' && image in images) chosen = image;
    if (pathname === '/api/msd/set_connected') board.media = query.get('connected') === '1' ? chosen : undefined;
    const result = pathname.startsWith('/api/atx')
      ? { enabled: true, leds: { power: board.machine.power } }
      : { drive: { connected: board.media !== undefined }, storage: { images } };

    return json({ ok: true, result });
  });
}

export function createAmtDevice(board: Board): HttpDevice {
  let isSetup = false;
  const soap = (body: string, status = 200): DeviceReply => ({
    status,
    headers: {},
    body: `<a:Envelope><a:Header/><a:Body>${body}</a:Body></a:Envelope>`,
  });
  const returns = (code: number): DeviceReply => soap(`<g:ReturnValue>${code}</g:ReturnValue>`);

  return withDigestAuth('MD5', ({ body = '' }) => {
    const { power, definition } = board.machine;
    const action = /<a:Action>[^<]*\/(\w+)</.exec(body)?.[1];
    if (action === 'Enumerate') return soap('<g:EnumerationContext>01000000-0000</g:EnumerationContext>');
    if (action === 'Pull')
      return soap(
        `<h:AvailableRequestedPowerStates>10</h:AvailableRequestedPowerStates><h:PowerState>${power ? 2 : 8}</h:PowerState>`,
      );

    if (body.includes('CIM_ComputerSystemPackage'))
      return soap(`<h:PlatformGUID>${definition.uuid.replaceAll('-', '').toUpperCase()}</h:PlatformGUID>`);
    if (action === 'Get')
      return soap(
        '<g:BIOSSetup>false</g:BIOSSetup><g:BIOSLastStatus>2</g:BIOSLastStatus><g:InstanceID>0</g:InstanceID>',
      );

    if (action === 'RequestPowerStateChange') {
      const isOn = body.includes('<h:PowerState>2<');
      if (isOn === power) return returns(2);
      board.power(isOn);
    } else if (action === 'Put') {
      if (body.includes('BIOSLastStatus')) return soap('<a:Text>The XML content is not valid.</a:Text>', 400);
      isSetup = body.includes('BIOSSetup>true');
    } else if (action === 'SetBootConfigRole') board.chooseBoot(isSetup ? 'bios' : undefined);
    else board.chooseBoot(body.includes('Force PXE') ? 'pxe' : body.includes('Force Hard-drive') ? 'disk' : undefined);

    return returns(0);
  });
}

const NO_SESSION = 'Error: Unable to establish IPMI v2 / RMCP+ session\n';
/** Maps each `bootdev` argument to Ichor's name for it and to the second byte of the boot flags. */
const BOOT_DEVICES: Readonly<Record<string, readonly [string, string]>> = {
  pxe: ['pxe', '04'],
  disk: ['disk', '08'],
  bios: ['bios', '18'],
  floppy: ['usb', '3c'],
};

/**
 * BMC quirks. `invalid-role`: an unsupported cipher suite gives "invalid role". `operator`: the user is not an administrator. `supermicro`:
 * the UEFI disk has a different selector. `no-sessions`: no session is free.
 */
export type IpmiQuirk = 'invalid-role' | 'operator' | 'supermicro' | 'no-sessions';

/** Simulates ipmitool against a BMC that supports only cipher suite 3. `board` is undefined if no BMC has that address. */
export function runIpmitool(
  board: Board | undefined,
  args: readonly string[],
  password: string | undefined,
  quirks: readonly IpmiQuirk[] = [],
): ProgramReply {
  const fails = (why: string): ProgramReply => ({ code: 1, stdout: '', stderr: `${why}\n${NO_SESSION}` });
  if (board?.hasMains !== true) return fails('Get Auth Capabilities error');

  const refuses = (why: string): ProgramReply => fails(`Error in open session response message : ${why}`);
  if (quirks.includes('no-sessions')) return refuses('insufficient resources for session');
  if (args[args.indexOf('-C') + 1] !== '3')
    return refuses(quirks.includes('invalid-role') ? 'invalid role' : 'invalid authentication algorithm');
  if (quirks.includes('operator') && !args.includes('OPERATOR')) return refuses('invalid role');
  if (password !== SIMULATED_LOGIN.password) return fails('> RAKP 2 HMAC is invalid');

  const words = args.slice(args.indexOf('-R') + 2);
  return (
    (quirks.includes('supermicro') ? answerAsSupermicro(board, words.join(' ')) : undefined) ?? answerIpmi(board, words)
  );
}

function successReply(line: string): ProgramReply {
  return { code: 0, stdout: `${line}\n`, stderr: '' };
}

function answerAsSupermicro(board: Board, command: string): ProgramReply | undefined {
  if (command === 'mc info') return successReply('Manufacturer ID           : 10876');
  if (command.startsWith('chassis bootdev disk')) return successReply('Set Boot Device to disk');
  if (command.includes('bootparam') && board.nextBoot === 'disk')
    return successReply('Boot parameter data: a024000000');
  if (!command.startsWith('raw 0x00 0x08 0x05 0xa0 0x24')) return undefined;

  board.chooseBoot('disk');
  return successReply('');
}

function answerIpmi(board: Board, [first, second, word = '']: readonly string[]): ProgramReply {
  if (first === 'mc') return successReply(`System GUID   : ${board.machine.definition.uuid}`);
  if (second === 'bootparam') {
    const flags = Object.values(BOOT_DEVICES).find(([name]) => name === board.nextBoot)?.[1];
    return successReply(`Boot parameter data: ${flags === undefined ? '0000' : `a0${flags}`}000000`);
  }

  if (second === 'bootdev') {
    board.chooseBoot(BOOT_DEVICES[word]?.[0]);
    return successReply(`Set Boot Device to ${word}`);
  }

  if (second !== 'power') return { code: 1, stdout: '', stderr: 'Unable to send RAW command\n' };
  if (word === 'status') return successReply(`Chassis Power is ${board.machine.power ? 'on' : 'off'}`);

  if (word === 'soft') board.pressButton();
  else board.power(word === 'on');
  return successReply(`Chassis Power Control: ${{ on: 'Up/On', off: 'Down/Off' }[word] ?? 'Soft'}`);
}

/** Simulates the effect of a user's power command without running it. */
export function runUserCommand(
  board: Board,
  { ICHOR_POWER: verb, ICHOR_BOOT: source }: Readonly<Record<string, string>>,
): ProgramReply {
  if (verb === 'on' || verb === 'off') board.power(verb === 'on');
  if (verb === 'boot') board.chooseBoot(source === 'none' ? undefined : source);
  return { code: 0, stdout: board.machine.power ? 'on\n' : 'off\n', stderr: '' };
}
