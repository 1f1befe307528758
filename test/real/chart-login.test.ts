/** The real Helm fetches a chart from servers that demand a login, on this computer and by the script of the Helm pod. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, dirname } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { describe, expect, onTestFinished, test } from 'vitest';
import { withChartLogins } from '../../src/addons/helm/login.ts';
import { POD_SCRIPT } from '../../src/addons/helm/pod.ts';
import type { Helm } from '../../src/addons/helm/port.ts';
import { addonSources } from '../../src/app/runs/addon-sources.ts';
import type { KubernetesSession } from '../../src/kubernetes/port.ts';
import { CommandFolder, silentContext } from '../support/cli-in-process.ts';
import { loadSound, SOUND } from '../support/cluster-file.ts';
import { real } from '../support/real.ts';
import { publishCharts } from './kubernetes/helm-program.ts';

const PASSWORD = 'canary p@ss';
const run = promisify(execFile);

/** Serves the chart `web` as a Helm repository and as an OCI registry. It drops the first request for `flakyFile`. */
async function serveChart(archive: Buffer, flakyFile?: string): Promise<string> {
  const files = new Map<string, string | Buffer>([
    [
      'index.yaml',
      'apiVersion: v1\nentries: { web: [{ apiVersion: v2, name: web, version: 0.1.0, urls: [web.tgz] }] }',
    ],
    ['web.tgz', archive],
  ]);
  const digestOf = (content: string | Buffer): string => `sha256:${createHash('sha256').update(content).digest('hex')}`;
  const blob = (type: string, content: string | Buffer) => {
    files.set(digestOf(content), content);
    return { mediaType: `application/vnd.cncf.helm.${type}`, digest: digestOf(content), size: content.length };
  };
  const config = blob('config.v1+json', '{"apiVersion":"v2","name":"web","version":"0.1.0"}');
  const manifest = JSON.stringify({ schemaVersion: 2, config, layers: [blob('chart.content.v1.tar+gzip', archive)] });
  files.set('0.1.0', manifest).set(digestOf(manifest), manifest);
  const flaky = new Set([flakyFile]);
  const server = createServer(({ url = '', headers }, response) => {
    if (flaky.delete(url.split('/').at(-1))) return void response.destroy();

    // Go would repeat by itself a request that fails on a reused connection.
    response.setHeader('connection', 'close');
    const content = files.get(url.split('/').at(-1) ?? '') ?? '';
    if (headers.authorization !== `Basic ${btoa(`me:${PASSWORD}`)}`)
      return void response.writeHead(401, { 'www-authenticate': 'Basic realm="charts"' }).end();

    const type = content === manifest ? 'application/vnd.oci.image.manifest.v1+json' : 'application/octet-stream';
    response
      .writeHead(200, {
        'content-type': type,
        'content-length': content.length,
        'docker-content-digest': digestOf(content),
      })
      .end(content);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());

  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

for (const name of ['helm-3', 'helm']) {
  const path = real(name);
  describe.skipIf(path === undefined)(name, () => {
    test.each(['repository', 'registry', 'URL', 'pod', 'wrong', 'lost index.yaml', 'lost web.tgz'])(
      'a login stays out of the arguments: %s',
      async (way) => {
        const folder = new CommandFolder();
        onTestFinished(() => folder.remove());
        const env = {
          HOME: folder.path(),
          PATH: `${dirname(path ?? '')}${delimiter}${process.env['PATH']}`,
          TOKEN: way === 'wrong' ? 'other' : PASSWORD,
        };
        await run('sh', ['-c', 'helm create web && helm package web && rm -r web'], { env, cwd: folder.path() });
        const host = await serveChart(readFileSync(folder.path('web-0.1.0.tgz')), way.split(' ')[1]);
        const logins = way === 'URL' ? '' : `chartLogins: { "${host}": { username: me, password: { env: TOKEN } } }\n`;
        const sources = addonSources(silentContext(folder.path(), env).context, await loadSound(`${SOUND}${logins}`));
        const helm: Helm = async (command, ...rest) => {
          const { args, login } = command;
          expect(args.join(' ')).not.toContain('canary');
          if (way !== 'pod') return sources.helm({ ...command, args: [...args, '--plain-http'] }, ...rest);

          writeFileSync(folder.path('login'), login?.text ?? '', { mode: 0o400 });
          const variables = {
            VALUES: '/dev/null',
            [login?.variable ?? '']: folder.path('login'),
            HELM_REPOSITORY_CACHE: folder.path('charts'),
          };
          const { stdout } = await run('sh', ['-c', POD_SCRIPT, 'helm', ...args], { env: { ...env, ...variables } });

          return gunzipSync(Buffer.from(stdout, 'base64')).toString();
        };
        const repository = `http://${way === 'URL' ? `me:${encodeURIComponent(PASSWORD)}@` : ''}${host}/charts`;
        const place = way === 'registry' ? { chart: `oci://${host}/charts/web` } : { chart: 'web', repository };
        const source = { kind: 'chart', release: 'web', namespace: 'default', values: {}, ...place } as const;
        const args = [
          'template',
          'web',
          place.chart,
          '--version=0.1.0',
          ...('repository' in place ? [`--repo=${repository}`] : []),
        ] as const;

        const output = withChartLogins(helm, sources.chartLogin)(
          { args, source },
          {} as KubernetesSession,
          new AbortController().signal,
        );

        if (way === 'wrong') await expect(output).rejects.toThrow('401 Unauthorized');
        else expect(await output).toContain('kind: Deployment');
      },
    );

    test.each([
      ['a folder with its name', 'mkdir web'],
      ['a file with its name', 'touch web'],
      ['a listed repository without a cache', 'helm repo add other "$URL" && rm -r cache'],
    ])('a remote chart renders beside %s', async (_, setup) => {
      const { folder, env, shell } = helmHome(path);
      await shell('helm create web');
      const charts = await publishCharts({ env }, [folder.path('web')]);
      onTestFinished(() => charts.close());
      await shell(`rm -r web && URL=${charts.url} && ${setup}`);
      const sources = addonSources(silentContext(folder.path(), env).context, await loadSound(SOUND));
      const place = { chart: 'web', repository: charts.url };

      const output = await sources.template?.(
        {
          args: ['template', 'web', 'web', `--repo=${charts.url}`],
          source: { kind: 'chart', release: 'web', namespace: 'default', values: {}, ...place },
        },
        new AbortController().signal,
      );

      expect(output).toContain('kind: Deployment');
    });
  });
}

function helmHome(program = '') {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const env = {
    HOME: folder.path(),
    HELM_CACHE_HOME: folder.path('cache'),
    PATH: `${dirname(program)}${delimiter}${process.env['PATH']}`,
  };

  return { folder, env, shell: (script: string) => run('sh', ['-c', script], { env, cwd: folder.path() }) };
}
