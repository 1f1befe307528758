/** Volumes by the built program: made, added live, made anew under their own name, killed in the middle, grown at a boot. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, startSimulator, type CliResult, type RunningCli, type Simulator } from '../support/cli.ts';

function file(volumes: string): string {
  return `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], timeservers: [time.cloudflare.com] }
scheduling: true
nodes:
  cp-1:
    role: controlplane
    platform: metal
    address: 10.0.4.101
    mac: "00:23:24:00:00:01"
    install: { disk: { serial: S6Z1 } }
    volumes:
${volumes}
`;
}

const DATA = '      data: { size: 40GB, disk: nvme }';

describe('volumes of one node, one after another', () => {
  const sandbox = new Sandbox();
  let simulator: Simulator;
  beforeAll(async () => {
    spec(DATA);
    // A little room is left on the disk of the volume; the install disk has an OSD of Ceph.
    await sandbox.writeSecrets();
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60, args: ['--holds', 'cp-1=ceph'] });
  });
  afterAll(async () => {
    await simulator.stop();
    sandbox.remove();
  });

  function spec(volumes: string): void {
    writeFileSync(sandbox.path('cluster.yaml'), file(volumes));
  }

  function start(...args: readonly string[]): RunningCli {
    return sandbox.start([...args, '--world', simulator.world]);
  }

  function apply(...args: readonly string[]): Promise<CliResult> {
    return start('apply', '--yes', '--plaintext', ...args).ended;
  }

  async function status(): Promise<string> {
    return (await start('status', '--verbose').ended).stdout.replaceAll(/ +/g, ' ');
  }

  it('an install disk that is not there, and one that may be two, are errors before anything is written', async () => {
    const applyWith = (name: string, disk: string): Promise<CliResult> => {
      writeFileSync(sandbox.path(name), file(DATA).replace('{ serial: S6Z1 }', disk));
      return start('apply', '--yes', '--plaintext', '--file', name).ended;
    };
    const missing = await applyWith('missing.yaml', '{ serial: NOPE }');
    const two = await applyWith('two.yaml', '{ size: ">= 1GB" }');
    const { calls } = await simulator.inspect();

    expect([missing.code, two.code]).toEqual([4, 4]);
    expect(missing.stderr).toMatch(/no disk matches serial NOPE; there are .*\/dev\/sda: .* serial S6Z1/);
    expect(two.stderr).toMatch(
      /`install\.disk` matches 2 disks, .*\/dev\/\w+: .* serial \w+, .*; \/dev\/\w+: .* serial/,
    );
    expect(calls['cp-1 ApplyConfiguration']).toBeUndefined();
  });

  it('an install over Ceph is refused until the disk is named', async () => {
    const refused = await apply();
    const done = await apply('--confirm', 'erase:cp-1/sda');

    expect([refused.code, refused.stderr]).toEqual([4, expect.stringMatching(/cp-1 +Ceph OSD on \/dev\/sda/)]);
    expect(refused.stderr).toContain('--confirm erase:cp-1/sda');
    expect(done.code, done.stderr).toBe(0);
    expect(await status()).toContain('cp-1 u-data ready 40.0 GB (37.3 GiB) /dev/nvme1n1p1 /var/mnt/data');
  });

  it('a volume that is added is planned as live, on a disk that is named, and made without a reboot', async () => {
    spec(`${DATA}\n      more: { size: 2GB, disk: nvme }`);
    const booted = await bootsOf(simulator);

    const plan = await start('plan', '--verbose').ended;
    const done = await apply();

    expect([plan.code, plan.stdout]).toEqual([
      2,
      expect.stringMatching(/configure the volumes of cp-1: UserVolumeConfig\/more +live/),
    ]);
    expect(plan.stdout).toMatch(
      /cp-1 \/dev\/nvme1n1 \(planned\): 42\.0 GB \(39\.1 GiB\) of 43\.1 GB .*\n.*\n.*u-more 2\.0 GB \(1\.9 GiB\) .*u-data 40\.0 GB \(37\.3 GiB\)/,
    );
    expect(done.code, done.stderr).toBe(0);
    expect(await status()).toContain('cp-1 u-more ready 2.0 GB (1.9 GiB) /dev/nvme1n1p2 /var/mnt/more');
    expect(await bootsOf(simulator)).toBe(booted);
  });

  it('a smaller one is refused, then killed while its partition is dropped, and finished by running it again', async () => {
    spec(`      data: { size: 20GB, disk: nvme }\n      more: { size: 2GB, disk: nvme }`);
    const refused = await apply();
    await simulator.rule({ machine: 'cp-1', method: 'BlockDeviceWipe', nth: 1, fault: { kind: 'reply-held' } });

    const killed = start('apply', '--yes', '--plaintext', '--confirm', 'erase:cp-1/u-data');
    await simulator.hits(1, killed);
    killed.process.kill('SIGKILL');
    await killed.ended;
    await simulator.clear();
    const done = await apply('--confirm', 'erase:cp-1/u-data');
    const plan = await start('plan').ended;

    expect([refused.code, refused.stderr]).toEqual([4, expect.stringContaining('u-data on /dev/nvme1n1 with 40.0 GB')]);
    expect(done.code, done.stderr).toBe(0);
    expect(await status()).toContain('cp-1 u-data ready 20.0 GB (18.6 GiB) /dev/nvme1n1p1');
    expect(await status()).toContain('cp-1 u-more ready 2.0 GB (1.9 GiB) /dev/nvme1n1p2');
    expect([plan.code, plan.stdout]).toEqual([0, expect.stringContaining('Nothing to do')]);
  });

  it('a volume that would find no room costs nothing: the one that is there stays, and a new one is not begun', async () => {
    spec(`      data: { size: 42GB, disk: nvme }\n      more: { size: 2GB, disk: nvme }`);
    await write('data');
    const larger = await apply('--confirm', 'erase:cp-1/u-data');
    const wiped = await start('wipe', 'cp-1', 'data', '--yes', '--confirm', 'erase:cp-1/u-data').ended;
    spec(
      `      data: { size: 20GB, disk: nvme }\n      more: { size: 2GB, disk: nvme }\n      third: { size: 30GB, disk: nvme }`,
    );
    const added = await apply();
    spec(`      data: { size: 20GB, disk: nvme }\n      more: { size: 2GB, disk: nvme }`);

    for (const { code, stderr } of [larger, wiped])
      expect([code, stderr]).toEqual([
        4,
        expect.stringMatching(
          /u-data on cp-1 cannot be recreated: it needs at least 42\.0 GB.* of contiguous free space without/,
        ),
      ]);

    expect([added.code, added.stderr]).toEqual([
      4,
      expect.stringMatching(
        /u-third cannot be created: it needs at least 30\.0 GB.*\/dev\/nvme1n1 has 2\d\.\d GB.* of contiguous free space/,
      ),
    ]);
    expect(await status()).toContain('cp-1 u-data ready 20.0 GB (18.6 GiB) /dev/nvme1n1p1');
    expect((await start('plan').ended).stdout).toContain('Nothing to do');
  });

  it('one volume is wiped by its name: killed in the middle and asked for again it is new and empty, and the other stays', async () => {
    await write('data');
    await write('more');
    const booted = await bootsOf(simulator);
    const dry = await wipe('--dry-run');
    const refused = await wipe('--yes');
    await simulator.rule({ machine: 'cp-1', method: 'BlockDeviceWipe', nth: 1, fault: { kind: 'reply-held' } });

    const killed = start('wipe', 'cp-1', 'data', '--yes', '--confirm', 'erase:cp-1/u-data');
    await simulator.hits(1, killed);
    killed.process.kill('SIGKILL');
    await killed.ended;
    await simulator.clear();
    const done = await wipe('--yes', '--confirm', 'erase:cp-1/u-data');
    const again = await wipe('--yes', '--confirm', 'erase:cp-1/u-data', '--output', 'json');
    const other = await start('wipe', 'cp-1', 'more', '--dry-run').ended;

    expect([dry.code, dry.stdout]).toEqual([
      2,
      expect.stringMatching(/erase and recreate u-data\n\nData that will be erased/),
    ]);
    expect([refused.code, refused.stderr]).toEqual([4, expect.stringContaining('--confirm erase:cp-1/u-data')]);
    expect([done.code, done.stderr]).toEqual([0, expect.stringMatching(/u-data on cp-1 (is|was recreated) empty/)]);
    expect(again.code, again.stderr).toBe(0);
    expect(JSON.parse(again.stdout.trim().split('\n').at(-1) ?? '')).toMatchObject({
      kind: 'run-finished',
      message: 'u-data on cp-1 is empty, so there is nothing to wipe',
    });

    // It still has data to lose.
    expect(other.code).toBe(2);
    expect(await status()).toContain('cp-1 u-data ready 20.0 GB (18.6 GiB)');
    expect(await bootsOf(simulator)).toBe(booted);
  });

  it('a volume that Talos does not let go of is left as it is, with what is on it', async () => {
    await write('data');
    const message = 'block device "nvme1n1p1" is mounted or in use';
    const fault = { kind: 'refused', code: 'FailedPrecondition', message };
    await simulator.rule({ machine: 'cp-1', method: 'BlockDeviceWipe', fault });

    const refused = await wipe('--yes', '--confirm', 'erase:cp-1/u-data');
    await simulator.clear();

    expect([refused.code, refused.stderr]).toEqual([4, expect.stringContaining('is mounted or in use')]);
    expect(refused.stderr).toContain('No data was lost');
    expect((await wipe('--dry-run')).code).toBe(2);
  });

  /** A pod leaves a file there. */
  function write(volume: string): Promise<unknown> {
    return simulator.command({ machine: 'cp-1', fault: { kind: 'file', path: `/var/mnt/${volume}/left` } });
  }

  function wipe(...args: readonly string[]): Promise<CliResult> {
    return start('wipe', 'cp-1', 'data', ...args).ended;
  }

  it('a larger maximum is said to count from the next boot, and does', async () => {
    spec(`      data: { minSize: 10GB, maxSize: 30GB, grow: true, disk: nvme }\n      more: { size: 2GB, disk: nvme }`);

    const done = await apply();
    const plan = await start('plan').ended;
    await simulator.command({ machine: 'cp-1', fault: { kind: 'restart' } });
    const back = await apply();

    expect(done.code, done.stderr).toBe(0);
    expect(plan.stderr).toContain('u-data grows at the next boot, from 20.0 GB to 30.0 GB');
    expect(back.code, back.stderr).toBe(0);
    expect(await status()).toContain('cp-1 u-data ready 30.0 GB (27.9 GiB) /dev/nvme1n1p1');
  });
});

describe('a disk that holds the Talos of another cluster', () => {
  const sandbox = new Sandbox();
  let simulator: Simulator;
  beforeAll(async () => {
    writeFileSync(sandbox.path('cluster.yaml'), file(DATA));
    simulator = await startSimulator(sandbox, 'cluster.yaml', { speed: 60, args: ['--holds', 'cp-1=talos'] });
  });
  afterAll(async () => {
    await simulator.stop();
    sandbox.remove();
  });

  it('boots that, is told from ours and left alone, until its boot menu has wiped it', async () => {
    const apply = (): Promise<CliResult> => sandbox.run(['apply', '--yes', '--plaintext', '--world', simulator.world]);

    const withoutSecrets = await apply();
    await sandbox.writeSecrets();
    const foreign = await apply();
    await simulator.command({ machine: 'cp-1', fault: { kind: 'boot-entry', entry: 'reset' } });
    const done = await apply();

    expect([foreign.code, foreign.stderr]).toEqual([4, expect.stringContaining('belongs to another cluster')]);
    expect([withoutSecrets.code, withoutSecrets.stderr]).toEqual([4, expect.stringContaining('is already configured')]);
    expect(withoutSecrets.stderr).toContain('Reset Talos installation');
    expect(foreign.stderr).toContain('ichor explain foreign-node');
    expect((await sandbox.run(['explain', 'foreign-node'])).stdout).toMatch(/Reset\s+Talos\s+installation/);
    expect(done.code, done.stderr).toBe(0);
  });
});

async function bootsOf(simulator: Simulator): Promise<unknown> {
  const { machines } = JSON.parse(JSON.stringify((await simulator.command({ do: 'inspect' }))['state']));
  return machines[0].boots;
}
