/**
 * PiKVM through its native API, because its Redfish API silently ignores boot overrides. It has a virtual drive, but the firmware's boot order
 * decides what boots.
 */
import { createHash } from 'node:crypto';
import { fieldsOf, type Fields } from '../../base/record.ts';
import type { Device } from '../../spec/power.ts';
import { createHttpDevice, parseJson } from './device.ts';
import type { PowerMethod } from './port.ts';
import type { DeviceAccess } from './transport.ts';

const DOWNLOAD_MS = 20 * 60_000;

export function createPikvm(spec: Device, access: DeviceAccess): PowerMethod {
  const device = createHttpDevice('pikvm', spec, access, 'basic');
  const get = async (path: string, signal: AbortSignal): Promise<Fields> =>
    fieldsOf((await device.json({ path: `/api/${path}` }, signal))['result']);
  const post = async (path: string, signal: AbortSignal): Promise<void> =>
    void (await device.json({ method: 'POST', path: `/api/${path}` }, signal));
  const press = (action: string) => (signal: AbortSignal) => post(`atx/power?action=${action}&wait=1`, signal);
  const connect = async (isConnected: boolean, signal: AbortSignal): Promise<void> => {
    const hasTakenEffect = async (): Promise<boolean> =>
      (fieldsOf((await get('msd', signal))['drive'])['connected'] === true) === isConnected;
    if (await hasTakenEffect()) return;
    await post(`msd/set_connected?connected=${Number(isConnected)}`, signal);
    if (!(await hasTakenEffect()))
      throw device.error('failed', `its drive did not ${isConnected ? 'connect' : 'disconnect'}`);
  };
  const insert = async (url: string, signal: AbortSignal): Promise<void> => {
    const image = `ichor-${createHash('sha256').update(url).digest('hex').slice(0, 12)}.iso`;
    await connect(false, signal);
    const stored = fieldsOf(fieldsOf((await get('msd', signal))['storage'])['images'])[image];

    if (fieldsOf(stored)['complete'] !== true) {
      if (stored !== undefined) await post(`msd/remove?image=${image}`, signal);
      const path = `/api/msd/write_remote?url=${encodeURIComponent(url)}&image=${image}`;
      const { status, body } = await device.send({ method: 'POST', path, timeoutMs: DOWNLOAD_MS }, signal);

      // PiKVM streams progress lines; the last one reports success or failure.
      if (status >= 300 || parseJson(body.trim().split('\n').at(-1) ?? '')?.['ok'] !== true)
        throw device.error(
          'failed',
          'it could not download the image',
          'Check that the PiKVM reaches the URL and has free space.',
        );
    }

    await post(`msd/set_params?image=${image}&cdrom=1`, signal);
    await connect(true, signal);
  };

  return {
    name: 'pikvm',
    async read(signal) {
      const { enabled, leds } = await get('atx', signal);
      if (enabled !== true)
        throw device.error(
          'unsupported',
          'it has no ATX board',
          'Without an ATX board, a PiKVM can only be used as `power.console`.',
        );

      return { state: fieldsOf(leds)['power'] === true ? 'on' : 'off' };
    },
    on: press('on'),
    off: press('off_hard'),
    shutDown: press('off'),
    boot: { sources: ['cd'], isReadBack: false, insert, eject: (signal) => connect(false, signal) },
  };
}
