/**
 * The contract of power control against OpenStack's sushy-emulator over TLS, against ipmitool with OpenIPMI's ipmi_sim, and against a real
 * script. All listen on loopback, and their machines are files.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { openPower } from '../../src/app/runs/power.ts';
import { realEnvironment } from '../../src/app/environment/environment.ts';
import { createSystemTransport } from '../../src/providers/power/system-transport.ts';
import type { NodeSpec } from '../../src/spec/model.ts';
import { hasCommand } from '../../tools/run-command.ts';
import { ABILITIES, CALL, powerContract, WRONG_LOGIN, type PowerBench } from '../contract/providers/power.ts';
import { CommandFolder, silentContext } from '../support/cli-in-process.ts';
import { loadSound } from '../support/cluster-file.ts';
import { freePort } from '../support/free-port.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { noteSkip, real } from '../support/real.ts';

const UUID = '4c4c4544-0042-3510-8052-b4c04f4a3732';
const LOGIN = 'credentials: { username: admin, password: { env: BMC } }';
const PATH = process.env['PATH'] ?? '';
const folder = new CommandFolder();
const children: ChildProcess[] = [];
const isos = createServer((_, response) => response.end('ISO'));

beforeAll(() => once(isos.listen(0, '127.0.0.1'), 'listening'));
afterAll(async () => {
  isos.close();
  await Promise.all(children.filter((child) => child.kill('SIGKILL')).map((child) => once(child, 'exit')));
  folder.remove();
});

const fileWith = (power: string, uuid = UUID): string =>
  homeCluster({ controlPlanes: 1 }).replace('cp-1: {', `cp-1: { uuid: ${uuid}, power: { ${power}, offTime: 0s },`);

async function benchOf(power: string, device: Pick<PowerBench, 'machine' | 'setPower'>): Promise<PowerBench> {
  const cluster = await loadSound(fileWith(power));
  const open = (BMC: string) => {
    const { context } = silentContext(folder.path(), { PATH, BMC });
    const place = { cluster, clusterId: '', environment: realEnvironment(context), machines: undefined };
    return openPower(context, place)(cluster.nodes[0] as NodeSpec);
  };
  const iso = `http://127.0.0.1:${(isos.address() as AddressInfo).port}/talos.iso`;

  return {
    ...device,
    power: open('secret'),
    wrongLogin: open(WRONG_LOGIN.password),
    run: (work) => work,
    uuid: UUID,
    iso,
  };
}

function status(power: string, uuid?: string) {
  writeFileSync(folder.path('cluster.yaml'), fileWith(power, uuid));
  return folder.run(['power', 'status'], { PATH, BMC: 'secret' });
}

/** A machine in files. It speaks as ipmi_sim's `chassis_control` does. */
const CHASSIS = `#!/bin/sh
cd "$(dirname "$0")"
if [ "$1" = get ]; then echo "$2:$(cat "$2")"; exit; fi
[ "$2" = shutdown ] && set -- set power 0
[ "$2 $3 $(cat power)" = "power 1 0" ] && echo >> starts
echo "$3" > "$2"
`;

const text = (name: string): string => (existsSync(folder.path(name)) ? readFileSync(folder.path(name), 'utf8') : '');
const inFiles = {
  machine: async () => ({
    isOn: text('power').trim() === '1',
    starts: text('starts').length,
    nextBoot: { default: 'disk', none: undefined }[text('boot').trim()] ?? text('boot').trim().replace('none', 'disk'),
  }),
  async setPower(isOn: boolean) {
    writeFileSync(folder.path('chassis'), CHASSIS, { mode: 0o755 });
    writeFileSync(folder.path('power'), `${Number(isOn)}\n`);
    writeFileSync(folder.path('boot'), 'none\n');
  },
};

describe('commands of the user', () => {
  const script = (line: string): string =>
    JSON.stringify(['sh', '-c', `[ "$ICHOR_NODE $TOKEN" = "cp-1 secret" ] && ${line}`]);
  const commands = {
    status: script('sed "s/1/it is on/; s/0/it is off/" power'),
    on: script('./chassis set power 1'),
    off: script('./chassis set power 0'),
    boot: script('./chassis set boot $ICHOR_BOOT'),
  };
  const keys = Object.entries(commands).map(([verb, words]) => `${verb}: ${words}`);

  powerContract(
    () => benchOf(`command: { ${keys.join(', ')}, env: { TOKEN: { env: BMC } } }`, inFiles),
    ABILITIES.command,
  );

  it('a command that fails is quoted without its secret', async () => {
    const { code, stderr } = await status(
      'command: { status: [sh, -c, "echo bad token $TOKEN; exit 7"], env: { TOKEN: { env: BMC } } }',
    );

    expect([code, stderr]).toEqual([3, expect.stringContaining('ended with 7: bad token ***')]);
  });
});

describe.skipIf(process.getuid?.() !== 0)('Wake-on-LAN', () => {
  it('the magic packet arrives at port 9', async () => {
    const card = createSocket('udp4').bind(9, '127.0.0.1');
    await once(card, 'listening');
    const arrived = once(card, 'message');

    await (await benchOf('wol: { broadcast: 127.0.0.1 }', inFiles)).power.control.on(CALL);

    expect((await arrived)[0].toString('hex')).toBe(`ffffffffffff${'002324000001'.repeat(16)}`);
    card.close();
  });
});

const hasIpmi = hasCommand('ipmitool') && hasCommand('ipmi_sim');
if (!hasIpmi) {
  const why = 'needs ipmitool and ipmi_sim: run `npm run test:setup`';
  if (process.env['CI'] === 'true') throw new Error(why);
  noteSkip(why);
}

describe.skipIf(!hasIpmi)('ipmi_sim', () => {
  let power = '';

  beforeAll(async () => {
    const port = await freePort();
    // As SMBIOS stores it: the first three parts have their lowest byte first.
    const guid = '44454c4c420010358052b4c04f4a3732';
    await inFiles.setPower(true);
    const lan = `name "bmc"\nset_working_mc 0x20\nstartlan 1\naddr 127.0.0.1 ${port}\npriv_limit admin\nallowed_auths_admin md5\nguid ${guid}\nendlan`;
    writeFileSync(
      folder.path('lan.conf'),
      `${lan}\nchassis_control "${folder.path('chassis')}"\nuser 2 true "admin" "secret" admin 10 md5\n`,
    );
    writeFileSync(
      folder.path('sim.emu'),
      `mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_set_guid 0x20 ${guid}\nmc_enable 0x20\n`,
    );
    children.push(
      spawn('ipmi_sim', ['-c', 'lan.conf', '-f', 'sim.emu', '-s', '.', '-n'], { cwd: folder.path(), stdio: 'ignore' }),
    );
    power = `ipmi: { address: "127.0.0.1:${port}", ${LOGIN} }`;
    await vi.waitFor(async () => expect(await status(power)).toMatchObject({ code: 0 }), {
      timeout: 30_000,
      interval: 500,
    });
  });

  // It has no removable medium.
  powerContract(() => benchOf(power, inFiles), { ...ABILITIES.ipmi, boots: ['disk', 'bios', 'pxe'] });

  it('a boot device that the BMC refuses is a failure, although ipmitool exits with 0', async () => {
    const { nextBoot } = (await benchOf(power, inFiles)).power;

    await expect(nextBoot.override({ source: 'usb' }, CALL)).rejects.toThrow('bootdev floppy');
  });

  it('`ichor power status` tells a BMC that does not answer from a wrong password', async () => {
    const { code, stderr } = await status(`ipmi: { address: "127.0.0.1:${await freePort()}", ${LOGIN} }`);

    expect([code, stderr]).toEqual([5, expect.stringContaining('has a route to its network')]);
  });
});

const sushy = real('sushy-emulator');

describe.skipIf(sushy === undefined)('sushy-emulator', () => {
  let address = '';
  let fingerprint = '';
  let port = 0;
  const ask = async (path: string, body?: object) => {
    const headers = { authorization: `Basic ${btoa('admin:secret')}`, 'content-type': 'application/json' };
    const request = {
      host: '127.0.0.1',
      port,
      tls: { fingerprint },
      headers,
      path: `/redfish/v1/Systems/${UUID}${path}`,
    };
    const reply = await createSystemTransport({ cwd: '.', env: {} }).http(
      { ...request, method: body ? 'POST' : 'GET', body: JSON.stringify(body) },
      CALL.signal,
    );

    return JSON.parse(reply.body || '{}');
  };
  const emulated = {
    async machine() {
      const { PowerState, Boot } = await ask('');
      const { Inserted } = await ask('/VirtualMedia/Cd');
      const nextBoot = { Hdd: 'disk', Pxe: 'pxe' }[String(Boot.BootSourceOverrideTarget)];

      return {
        isOn: PowerState === 'On',
        starts: text('log').split('power state set to "On"').length - 1,
        nextBoot,
        hasMedia: Inserted,
      };
    },
    async setPower(isOn: boolean) {
      await ask('/Actions/ComputerSystem.Reset', { ResetType: isOn ? 'On' : 'ForceOff' });
      await vi.waitFor(async () => expect((await ask('')).PowerState).toBe(isOn ? 'On' : 'Off'), {
        timeout: 30_000,
        interval: 500,
      });
    },
  };

  beforeAll(async () => {
    port = await freePort();
    address = `address: "127.0.0.1:${port}", ${LOGIN}`;
    const cwd = folder.path();
    const certificate =
      'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out bmc.pem -subj /CN=bmc -addext subjectAltName=IP:127.0.0.1';
    spawnSync('openssl', certificate.split(' '), { cwd });
    fingerprint = new X509Certificate(text('bmc.pem')).fingerprint256.replaceAll(':', '').toLowerCase();
    const settings = {
      LISTEN_IP: '127.0.0.1',
      LISTEN_PORT: port,
      SSL_CERT: 'bmc.pem',
      SSL_KEY: 'key.pem',
      AUTH_FILE: 'users',
      STATE_DIR: cwd,
      FAKE_SYSTEMS: [
        { uuid: UUID, name: 'cp-1', power_state: 'Off', nics: [{ mac: '00:23:24:00:00:01', ip: '10.0.4.101' }] },
      ],
    };
    const lines = [
      'import bcrypt, logging, random',
      'logging.basicConfig(filename="log", level=logging.INFO)',
      // Its machines take 1 to 11 seconds to follow an order.
      'random.randint = lambda least, most: least',
      'open("users", "w").write("admin:" + bcrypt.hashpw(b"secret", bcrypt.gensalt(4)).decode())',
      ...Object.entries(settings).map(([name, value]) => `SUSHY_EMULATOR_${name} = ${JSON.stringify(value)}`),
    ];
    writeFileSync(folder.path('sushy.py'), lines.join('\n'));
    const child = spawn(sushy ?? '', ['--fake', '--config', folder.path('sushy.py')], {
      cwd,
      env: { PATH, TMPDIR: cwd },
      stdio: 'ignore',
    });
    children.push(child);
    await vi.waitFor(() => ask(''), { timeout: 60_000, interval: 500 });
  });

  powerContract(() => benchOf(`redfish: { ${address}, fingerprint: "${fingerprint}" }`, emulated), {
    ...ABILITIES.redfish,
    boots: ['disk', 'pxe'],
  });

  it.each([
    ['is not known', '', 4, 'the password was not sent'],
    ['has another fingerprint', `, fingerprint: "${'ab'.repeat(32)}"`, 4, 'the password was not sent'],
    ['is signed by the `ca`', ', ca: bmc.pem', 0, ''],
    ['need not be verified', ', insecure: true', 0, ''],
  ])('`ichor power status` with a certificate that %s', async (_, keys, expected, why) => {
    const { code, stderr } = await status(`redfish: { ${address}${keys} }`);

    expect([code, stderr]).toEqual([expected, expect.stringContaining(why)]);
  });

  it('`ichor power status` shows the console, and refuses a BMC with another UUID than the file', async () => {
    const keys = `redfish: { ${address}, ca: bmc.pem }`;

    expect((await status(keys)).stdout).toContain(`https://127.0.0.1:${port}/`);
    expect(await status(keys, UUID.replace('3732', '3733'))).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('controls another machine'),
    });
  });
});
