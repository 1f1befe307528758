/** The questions of `ichor init --discover` on a real terminal, which script(1) gives. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { PROGRAM, Sandbox, startSimulator } from '../support/cli.ts';
import { homeCluster } from '../support/home-cluster.ts';
import { canMakeTerminal } from '../support/needs.ts';

const ENTER = '\r';
const DOWN = '\u001B[B';
const CTRL_C = '\u0003';

test.runIf(canMakeTerminal())(
  'a person changes a node, corrects an address, chooses Cilium and types a token unseen; Ctrl-C writes nothing',
  async () => {
    const sandbox = new Sandbox();
    writeFileSync(sandbox.path('site.yaml'), homeCluster({ controlPlanes: 3, workers: 0 }));
    const simulator = await startSimulator(sandbox, 'site.yaml', { speed: 60, args: ['--holds', 'cp-1=windows'] });
    onTestFinished(() => simulator.stop().then(() => sandbox.remove()));
    await simulator.command({ do: 'settle' });

    /** Types each answer when its question appears. */
    const converse = async (...turns: (readonly [question: string, keys: string])[]) => {
      const command = `stty cols 200 rows 50; exec ${process.execPath} ${PROGRAM} init --discover --subnet 10.0.4.0/24 --world ${simulator.world}`;
      const env = { ...sandbox.env, TERM: 'xterm', NO_COLOR: '1', SHELL: '/bin/sh' };
      const child = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], {
        cwd: sandbox.folder,
        env,
        timeout: 120_000,
      });
      let screen = '';
      let read = 0;
      child.stdout.setEncoding('utf8').on('data', (text: string) => {
        screen += text;
        if (turns[0] === undefined || !screen.includes(`◆  ${turns[0][0]}`, read)) return;
        read = screen.length;
        child.stdin.write(turns.shift()?.[1] ?? '');
      });
      const [code] = await once(child, 'close');

      return { code, screen };
    };

    const stopped = await converse(['Cluster name', ENTER], ['cp-1', CTRL_C]);
    expect([stopped.code, existsSync(sandbox.path('cluster.yaml'))], stopped.screen).toEqual([130, false]);

    const { code, screen } = await converse(
      ['Cluster name', `attic${ENTER}`],
      ['cp-1', DOWN + DOWN + ENTER],
      ['Name', `anna${ENTER}`],
      ...['anna', 'cp-1', 'cp-2', 'Gateway', 'Name servers'].map((question) => [question, ENTER] as const),
      ['First static address', `10.0.5.10${ENTER}`],
      ['10.0.5.10 is outside', `10.0.4.10${ENTER}`],
      ['VIP', ENTER],
      ['Pod network', DOWN + ENTER],
      ['Create a data volume', ENTER],
      ['S3 bucket', ENTER],
      ['URL of an empty Git repository', `https://git.example/ops${ENTER}`],
      ['Access token', `q7x2-k9v4${ENTER}`],
      ['Addresses for load balancers', ENTER],
    );

    expect(code, screen).toBe(0);
    expect(screen).not.toContain('q7x2');
    expect(parse(readFileSync(sandbox.path('cluster.yaml'), 'utf8'))).toMatchObject({
      name: 'attic',
      gitops: { flux: { credentials: { password: { sops: 'flux.sops.yaml#token' } } } },
      network: { vip: '10.0.4.9', cni: { cilium: { version: expect.any(String) } } },
      nodes: {
        anna: { role: 'controlplane', address: '10.0.4.10' },
        'cp-2': { address: '10.0.4.12', install: { disk: { serial: expect.any(String) } } },
      },
    });
  },
);
