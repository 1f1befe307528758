/** Intel AMT over WS-Management, using the messages of Intel's library. Never tested on a real machine, and no emulator exists. */
import type * as Wsman from '@device-management-toolkit/wsman-messages';
import type { Device } from '../../spec/power.ts';
import { createHttpDevice, sanitizeDeviceText } from './device.ts';
import type { BootChoice, PowerMethod } from './port.ts';
import type { DeviceAccess } from './transport.ts';

type Message = (messages: { cim: Wsman.CIM.Messages; amt: Wsman.AMT.Messages }) => string;

/** CIM power states. 6 and 8 mean "off"; the other values between 2 and 8 are sleep states. */
const ON = 2;
const OFF = 8;
/** Read-only settings. AMT rejects a Put that contains them. */
const READ_ONLY =
  /^(WinREBootEnabled|UEFILocalPBABootEnabled|UEFIHTTPSBootEnabled|SecureBootControlEnabled|BootguardStatus|OptionsCleared|BIOSLastStatus|UefiBootParametersArray)$/i;
const NEXT_SINGLE_USE = 1;
const FORCED = { pxe: 'Intel(r) AMT: Force PXE Boot', disk: 'Intel(r) AMT: Force Hard-drive Boot' } as const;

export function createAmt(spec: Device, access: DeviceAccess): PowerMethod {
  const trust = async () => ({ ...(await access.trust()), isLegacy: true });
  const device = createHttpDevice('amt', spec, { ...access, trust }, 'challenge');
  const send = async (message: Message, signal: AbortSignal): Promise<string> => {
    // Loaded here, since few clusters need it.
    const { CIM, AMT } = await import('@device-management-toolkit/wsman-messages');
    const body = message({ cim: new CIM.Messages(), amt: new AMT.Messages() });
    const headers = { 'content-type': 'application/soap+xml;charset=UTF-8' };
    const reply = await device.send({ method: 'POST', path: '/wsman', headers, body }, signal);
    const code = elementOf(reply.body, 'ReturnValue') ?? '0';
    if (reply.status === 200 && code === '0') return reply.body;

    const why =
      reply.status === 200 ? `return value ${code}` : (elementOf(reply.body, 'Text') ?? `status ${reply.status}`);
    throw device.error(
      'failed',
      `it refused the request (${sanitizeDeviceText(why)})`,
      'An open KVM or serial session blocks some power actions.',
    );
  };
  const power = (state: typeof ON | typeof OFF) => async (signal: AbortSignal) =>
    void (await send(({ cim }) => cim.PowerManagementService.RequestPowerStateChange(state), signal));
  const choose = async (source: BootChoice['source'] | undefined, signal: AbortSignal): Promise<void> => {
    await send(({ cim }) => cim.BootConfigSetting.ChangeBootOrder(), signal);
    const settings = settingsIn(await send(({ amt }) => amt.BootSettingData.Get(), signal));
    const wanted = { ...settings, BIOSPause: false, BIOSSetup: source === 'bios', BootMediaIndex: 0 } as const;

    // The other settings vary by AMT version, and are sent back unchanged as strings.
    await send(({ amt }) => amt.BootSettingData.Put(wanted as Wsman.AMT.Models.BootSettingData), signal);
    if (source === undefined) return;

    await send(
      ({ cim }) => cim.BootService.SetBootConfigRole('Intel(r) AMT: Boot Configuration 0', NEXT_SINGLE_USE),
      signal,
    );
    if (source === 'pxe' || source === 'disk')
      await send(({ cim }) => cim.BootConfigSetting.ChangeBootOrder(FORCED[source]), signal);
  };

  return {
    name: 'amt',
    async read(signal) {
      const listed = await send(({ cim }) => cim.ServiceAvailableToElement.Enumerate(), signal);
      const context = elementOf(listed, 'EnumerationContext') ?? '';
      const state = Number(
        elementOf(await send(({ cim }) => cim.ServiceAvailableToElement.Pull(context), signal), 'PowerState'),
      );
      const guid = elementOf(await send(({ cim }) => cim.ComputerSystemPackage.Get(), signal), 'PlatformGUID');
      const uuid = guid?.toLowerCase().replace(/^(\w{8})(\w{4})(\w{4})(\w{4})(\w{12})$/, '$1-$2-$3-$4-$5');
      const word = state === ON ? 'on' : Number.isNaN(state) ? 'unknown' : 'off';

      return { state: word, detail: [3, 4, 7].includes(state) ? 'asleep' : undefined, machine: { uuid } };
    },
    on: power(ON),
    off: power(OFF),
    boot: {
      sources: ['disk', 'pxe', 'bios'],
      isReadBack: false,
      needsPowerOff: true,
      set: ({ source }, signal) => choose(source, signal),
      clear: (signal) => choose(undefined, signal),
    },
  };
}

/** Matches leaf elements only. Their text is not unescaped, so it can be sent back unchanged. */
const LEAF = /<(?:\w+:)?(\w+)(?:\s[^>]*)?>([^<]*)<\//g;

function elementOf(xml: string, name: string): string | undefined {
  return [...xml.matchAll(LEAF)].find((leaf) => leaf[1] === name)?.[2];
}

function settingsIn(xml: string): Readonly<Record<string, string>> {
  const leaves = [...xml.slice(xml.search(/<(\w+:)?Body\b/)).matchAll(LEAF)];
  return Object.fromEntries(leaves.flatMap(([, name = '', text = '']) => (READ_ONLY.test(name) ? [] : [[name, text]])));
}
