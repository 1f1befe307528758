/**
 * A network of its own with the servers that are measured, each as its users run it, with its log in a file: `ichor serve netboot`, nginx and
 * matchbox.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { Sandbox } from '../../test/support/cli.ts';
import { fillImageCache } from '../../test/support/image-cache.ts';
import { makeLan, whyNoLan, type Lan } from '../../test/support/lan.ts';
import { buildReal } from '../../test/support/real.ts';

export const FEW = 100;
export const MANY = 1_000;
const IMAGE_BYTES = 100 * 2 ** 20;
/** As large as iPXE for UEFI. */
const BOOT_FILE_BYTES = 300_000;
const BOOT_FILE = 'snponly.efi';

const OWN = '10.0.4.2';

/** Where each is asked. */
export const AT = {
  ichor: `${OWN}:8080`,
  nginx: `${OWN}:8090`,
  matchbox: `${OWN}:8091`,
} as const;

export interface Place {
  readonly lan: Lan;
  readonly sandbox: Sandbox;
  /** Their processes, by the names of `AT`. */
  readonly pids: ReadonlyMap<string, number>;
  /** Path of the image of 100 MB under the root of `AT.ichor`; nginx has it as `/image`. */
  readonly image: string;
  /** The program that asks them. */
  readonly load: string;
  /** Ends the boot server, and starts one for MANY machines that gives out addresses as well: the DHCP server beside it would set the pace. */
  startAlone(): Promise<void>;
  close(): void;
}

/** Undefined when it can be measured here. */
export function whyNoPlace(): string | undefined {
  const missing = ['nginx', 'dnsmasq'].filter(
    (program) => spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0,
  );
  return missing.length === 0 ? whyNoLan() : `${missing.join(', ')} missing: npm run test:setup`;
}

export async function openPlace(): Promise<Place> {
  const why = whyNoPlace();
  if (why !== undefined) throw new Error(`the boot server cannot be measured: ${why}`);

  const programs = 'bench/programs';
  const load = await buildReal('load', { programs });
  const matchbox = await buildReal('matchbox-0.11.0', { programs });
  const lan = await makeLan();
  const sandbox = new Sandbox(lan.bootServer);
  const children: ChildProcess[] = [];
  const pids = new Map<string, number>();
  const close = (): void => {
    // nginx is asked to end: killed, it would leave its worker behind.
    for (const child of children) child.kill(child.pid === pids.get('nginx') ? 'SIGTERM' : 'SIGKILL');
    lan.close();
    sandbox.remove();
  };
  const start = async (name: string, words: readonly string[], until?: string): Promise<ChildProcess> => {
    const log = sandbox.path(`${name}.log`);
    const file = openSync(log, 'w');
    const [program = '', ...args] = [...lan.bootServer, ...words];
    const child = spawn(program, args, { cwd: sandbox.folder, env: sandbox.env, stdio: ['pipe', file, file] });
    children.push(child);
    pids.set(name, child.pid ?? 0);

    for (let tries = 0; tries < 1_200; tries += 1) {
      await wait(100);
      if (child.exitCode !== null)
        throw new Error(`${name} ended with ${child.exitCode}: ${readFileSync(log, 'utf8')}`);
      if (until === undefined ? tries > 5 : readFileSync(log, 'utf8').includes(until)) return child;
    }

    throw new Error(`${name} never said "${until}": ${readFileSync(log, 'utf8').slice(-2_000)}`);
  };

  try {
    const [program = '', ...before] = lan.bootServer;
    await writeFiles(sandbox);
    const ichor = (name: string): readonly string[] => {
      const words = `serve netboot --ipxe files --file ${name}.yaml --listen ${AT.ichor}`.split(' ');
      return [process.execPath, resolve('bin/ichor.js'), ...words];
    };
    const first = await start('ichor', ichor('few'), 'Addresses come from');
    const image = /initramfs\.xz http:\/\/[^/]+(\S+)/.exec(textAt(lan, `${AT.ichor}/ipxe?mac=00-23-24-00-00-05`))?.[1];
    if (image === undefined) throw new Error('the boot server names no image');

    await start('nginx', ['nginx', '-p', sandbox.folder, '-c', sandbox.path('nginx.conf')]);
    const folder = sandbox.path('matchbox');
    await start('matchbox', [matchbox, '-address', AT.matchbox, '-data-path', folder, '-assets-path', folder]);
    const startAlone = async (): Promise<void> => {
      first.kill('SIGKILL');
      lan.stopDhcp();
      spawnSync(program, [...before, 'ip', 'address', 'del', `${OWN}/24`, 'dev', 'eth0']);
      // Their own addresses are all over it.
      spawnSync(program, [...before, 'ip', 'address', 'add', `${OWN}/8`, 'dev', 'eth0']);
      await start('alone', [...ichor('many'), '--addresses', '10.0.8.1-10.0.15.254'], 'Ichor leases');
    };

    return { lan, sandbox, pids, image, load, startAlone, close };
  } catch (reason) {
    close();
    throw reason;
  }
}

function textAt(lan: Lan, url: string): string {
  const [program = '', ...before] = lan.bootServer;
  const script = `fetch(${JSON.stringify(`http://${url}`)}).then(async (answer) => process.stdout.write(await answer.text()))`;
  return spawnSync(program, [...before, process.execPath, '-e', script], { encoding: 'utf8' }).stdout;
}

async function writeFiles(sandbox: Sandbox): Promise<void> {
  // Once for a few nodes: all of them have the same images.
  const image = Buffer.alloc(IMAGE_BYTES, 'ichor');
  // As an xz archive begins: the cache takes nothing else for an initramfs.
  image.set([0xfd, 0x37, 0x7a, 0x58, 0x5a, 0]);
  writeFileSync(sandbox.path('cluster.yaml'), clusterFile('few', 'v1.13.8', 3));
  await fillImageCache(sandbox, { 'initramfs-': image });
  writeFileSync(sandbox.path('cluster.yaml'), clusterFile('many', 'v1.13.9', 3));
  await fillImageCache(sandbox);
  writeFileSync(sandbox.path('few.yaml'), clusterFile('few', 'v1.13.8', FEW));
  writeFileSync(sandbox.path('many.yaml'), clusterFile('many', 'v1.13.9', MANY));
  for (const folder of ['files', 'matchbox/groups', 'matchbox/profiles'])
    mkdirSync(sandbox.path(folder), { recursive: true });
  writeFileSync(sandbox.path('files', BOOT_FILE), Buffer.alloc(BOOT_FILE_BYTES, 'iPXE'));
  writeFileSync(sandbox.path('files', 'image'), image);

  for (let index = 0; index < FEW; index += 1) {
    const id = `node-${index}`;
    const profile = 'talos';
    const group = { id, name: id, profile, selector: { mac: macOf(index) } };
    writeFileSync(sandbox.path('matchbox', 'groups', `${id}.json`), JSON.stringify(group));
  }

  const boot = {
    kernel: '/assets/vmlinuz',
    initrd: ['/assets/initramfs.xz'],
    args: ['talos.platform=metal', 'console=tty0'],
  };
  writeFileSync(
    sandbox.path('matchbox', 'profiles', 'talos.json'),
    JSON.stringify({ id: 'talos', name: 'Talos', boot }),
  );
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  writeFileSync(
    sandbox.path('nginx.conf'),
    `daemon off; user root; worker_processes 1; pid ${sandbox.path('nginx.pid')}; error_log ${sandbox.path('nginx-error.log')};
events {}
http {
  access_log ${sandbox.path('nginx-access.log')}; sendfile on; keepalive_requests 100000000;
  ${temporary.map((name) => `${name}_temp_path ${sandbox.path('temporary')};`).join(' ')}
  server { listen ${AT.nginx}; root ${sandbox.path('files')}; }
}
`,
  );
}

export function macOf(index: number): string {
  return `00:23:24:${[index >> 16, index >> 8, index].map((part) => (part & 255).toString(16).padStart(2, '0')).join(':')}`;
}

function clusterFile(name: string, talos: string, size: number): string {
  const nodes = Array.from({ length: size }, (_, index) => {
    const address = `10.1.${Math.floor(index / 250)}.${(index % 250) + 1}`;
    const role = index < 3 ? 'controlplane' : 'worker';
    return `  node-${index}: { role: ${role}, address: ${address}, mac: "${macOf(index)}", install: { disk: { serial: S${index} } } }\n`;
  });
  return `ichor: 1
name: ${name}
endpoint: https://10.1.0.1:6443
talos: ${talos}
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.0.0/8, gateway: 10.0.4.1 }
nodes:
${nodes.join('')}`;
}
