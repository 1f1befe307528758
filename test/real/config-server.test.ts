/**
 * Talos' own code asks the config server: the platform `metal` of 1.13.9 with its OAuth client, its download and its config loader
 * (programs/talos-config-1.13.9), in a mount namespace where the kernel's command line and the trusted authorities are files of the test.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { findNode } from '../../src/app/netboot/config-source.ts';
import { renderAll } from '../../src/observe/machine-config/render-nodes.ts';
import { issueOwnCertificate } from '../../src/app/netboot/server-certificate.ts';
import { startListening } from '../../src/base/listen.ts';
import { createConfigServer, type ConfigServer } from '../../src/netboot/http/config-server.ts';
import { createConfigListener } from '../../src/netboot/http/listener.ts';
import type { ConfigServerEvent } from '../../src/netboot/http/event.ts';
import { configArguments, trustedRoot } from '../../src/netboot/http/kernel-arguments.ts';
import { decodePair, generateBundle } from '../../src/secrets/bundle.ts';
import { wallClock, systemRandom as random } from '../../src/base/system.ts';
import { howToBuild, noteSkip, real } from '../support/real.ts';
import { macOf, smallCluster } from '../support/small-cluster.ts';

const PROGRAM = 'talos-config-1.13.9';
const program = real(PROGRAM);
const canMount = spawnSync('unshare', ['-rm', 'true']).status === 0;
if (program === undefined)
  process.stderr.write(`skipped: the config server and Talos' own client (${howToBuild(PROGRAM)})\n`);
else if (!canMount) noteSkip('needs a mount namespace (`unshare -rm`), which this machine does not allow');

const MOUNT_AND_RUN = `mount --bind "$1" /proc/cmdline && mount --bind "$2" /etc/ssl/certs/ca-certificates.crt && shift 2 && exec "$@"`;

interface Machine {
  /** Resolves with the code that its console shows. */
  readonly code: Promise<string>;
  readonly ended: Promise<{ readonly status: number | null; readonly config: string; readonly log: string }>;
}

describe.skipIf(program === undefined || !canMount)('Talos’ own client and the config server', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-config-server-'));
  const cluster = smallCluster({ controlPlanes: 1, workers: 2 });
  const events: ConfigServerEvent[] = [];
  let configs: ReadonlyMap<string, { readonly config: string }>;
  let server: ConfigServer;
  let listener: Server;
  let kernelArguments: readonly string[];

  /** Called before the server answers. */
  let intrude: (bearer: string) => Promise<unknown> = async () => undefined;

  beforeAll(async () => {
    const clock = wallClock;
    const bundle = await generateBundle({ talos: 'v1.13', now: new Date(), random });
    const authority = decodePair(bundle.certs.os);
    configs = renderAll(cluster, { bundle, features: [] });
    server = createConfigServer({
      source: {
        find: async (machine) => findNode(cluster, machine),
        render: async (node) => configs.get(node)?.config ?? '',
      },
      clock,
      random,
      maintenance: trustedRoot(authority.crt),
      emit: async (event) => void events.push(event),
    });
    listener = createConfigListener({
      server: {
        async answer(asked) {
          if (asked.bearer !== undefined) await intrude(asked.bearer);
          return server.answer(asked);
        },
      },
      tls: await issueOwnCertificate({ authority, hosts: ['127.0.0.1'], now: clock.now(), random }),
      neighbourOf: async () => undefined,
      onProblem: (reason) => process.stderr.write(`${String(reason)}\n`),
    });
    const port = await startListening(listener, { host: '127.0.0.1', port: 0 });
    kernelArguments = configArguments(`https://127.0.0.1:${port}`, authority.crt);
  });

  afterAll(() => {
    listener.closeAllConnections();
    listener.close();
    rmSync(folder, { recursive: true, force: true });
  });

  function boot(mac: string, commandLine = kernelArguments): Machine {
    const [line, trusted] = ['cmdline', 'trusted'].map((name) => join(folder, `${mac.replaceAll(':', '')}-${name}`));
    writeFileSync(line ?? '', commandLine.join(' '));
    writeFileSync(trusted ?? '', '');
    const child = spawn(
      'unshare',
      [
        '-rm',
        'sh',
        '-c',
        MOUNT_AND_RUN,
        'sh',
        line ?? '',
        trusted ?? '',
        program ?? '',
        '4c7e0c8e-c9b5-47c9-a74e-c74c335274db',
        mac,
        'S1',
      ],
      { timeout: 60_000 },
    );
    let config = '';
    let log = '';
    child.stdout.on('data', (chunk: Buffer) => (config += chunk.toString()));
    const code = new Promise<string>((resolve) => {
      child.stderr.on('data', (chunk: Buffer) => {
        log += chunk.toString();
        const shown = /enter the code (\S+)/.exec(log)?.[1];
        if (shown !== undefined) resolve(shown);
      });
    });
    const ended = new Promise<{ status: number | null; config: string; log: string }>((resolve) => {
      child.once('close', (status) => resolve({ status, config, log }));
    });

    return { code, ended };
  }

  it('an armed machine trusts the server by talos.config.early and gets the very config of its node', async () => {
    await server.arm('w-1', 60_000);

    const { config, log } = await boot(macOf(151)).ended;

    expect(config, log).toBe(configs.get('w-1')?.config);
    expect(log).toContain('complete for boot: true');
    expect(events.map(({ kind }) => kind)).toEqual(['armed', 'approved', 'sending', 'served']);
  });

  it('a control plane waits until the code on its console was typed in', async () => {
    const machine = boot(macOf(101));

    expect(server.approve(await machine.code, 'config')).toBe(true);

    const { config, log } = await machine.ended;
    expect(config, log).toBe(configs.get('cp-1')?.config);
  });

  it('a machine that is sent to maintenance takes a document without any secret, and is not complete', async () => {
    const machine = boot('02:00:00:00:00:99');

    server.approve(await machine.code, 'maintenance');

    const { status, config, log } = await machine.ended;
    expect(status, log).toBe(0);
    expect(log).toContain('complete for boot: false');
    expect(config).toMatch(/^apiVersion: v1alpha1\nkind: TrustedRootsConfig\n/);
  });

  it('a token that is spent ends in an error with which Talos begins again, instead of three hours of trying', async () => {
    await server.arm('w-2', 60_000);
    intrude = async (bearer) => {
      const { settled } = await server.answer({
        method: 'GET',
        path: '/config',
        origin: '',
        form: new URLSearchParams(),
        bearer,
        address: '10.0.4.66',
      });
      await settled?.(true);
    };

    const { status, config, log } = await boot(macOf(152)).ended;

    expect(status).toBe(1);
    expect(config).toBe('');
    expect(log).toContain('config not found');
  });
});
