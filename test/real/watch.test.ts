/** The metrics, alert rules and dashboard of `ichor watch` before the real promtool, and its alerts in the real Alertmanager. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { PROBLEMS } from '../../src/app/watch/problems.ts';
import { generateIdentity } from '../../src/secrets/age.ts';
import { hasCommand } from '../../tools/run-command.ts';
import { CommandFolder } from '../support/cli-in-process.ts';
import { noteSkip } from '../support/real.ts';
import { watchedFleet } from '../support/watched-fleet.ts';

const missing = ['promtool', 'prometheus-alertmanager'].filter((program) => !hasCommand(program));
if (missing.length > 0) {
  const why = `${missing.join(' and ')} not installed: run \`npm run test:setup\``;
  if (process.env['CI'] === 'true' || process.env['ICHOR_TEST_REAL'] === '1') throw new Error(why);
  noteSkip(`needs Prometheus: ${why}`);
}

function promtool(words: string, options: { cwd?: string; input?: string }): void {
  const { status, stdout, stderr } = spawnSync('promtool', words.split(' '), { ...options, encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
}

async function exported() {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const rules = (await folder.run(['export', 'alerts'])).stdout;
  writeFileSync(folder.path('rules.yaml'), rules);
  return { folder, rules: parse(rules), dashboard: JSON.parse((await folder.run(['export', 'dashboard'])).stdout) };
}

const problem = (name: string, instance = 'a'): string =>
  `ichor_problem{cluster="home",problem="${name}",node="w-1",severity="critical",instance="${instance}"}`;
const UP = { 'ichor_build_info{instance="a"}': '1x60' };
const requests = (result: string): string => `ichor_webhook_requests_total{webhook="slack",result="${result}"}`;
const OF_NODE = 'cluster="home",node="w-1",severity="critical"';

/** The series, one value a minute; and the labels of the one alert that fires after 40 minutes. */
const CASES: readonly (readonly [Record<string, string>, string | undefined])[] = [
  ...Object.keys(PROBLEMS).map(
    (name) => [{ ...UP, [problem(name)]: '1x60' }, `alertname="Ichor${name}",${OF_NODE}`] as const,
  ),
  [{ ...UP, [problem('BackupFailed')]: '1x60' }, `alertname="IchorTaskFailed",problem="BackupFailed",${OF_NODE}`],
  [
    { ...UP, [problem('NodeDown')]: '1x38 stale', [problem('NodeDown', 'b')]: '_x39 1x20' },
    `alertname="IchorNodeDown",${OF_NODE}`,
  ],
  [{ ...UP, [problem('NodeDown')]: '_x39 1x20' }, undefined],
  [{ ...UP, [problem('NodeDown')]: '1x30 stale' }, undefined],
  [{ ...UP, [problem('Drift')]: '_x20 1x40' }, undefined],
  [{ 'ichor_build_info{instance="a"}': '1x20 stale' }, 'alertname="IchorWatchAbsent",severity="critical"'],
  [
    { ...UP, 'ichor_cluster_watched{cluster="home"}': '0x60' },
    'alertname="IchorClusterNotWatched",cluster="home",severity="critical"',
  ],
  [
    {
      ...UP,
      'ichor_cluster_watched{cluster="home"}': '0x60',
      'ichor_cluster_watched{cluster="home",instance="b"}': '1x60',
    },
    undefined,
  ],
  [
    { ...UP, 'ichor_cluster_watched{cluster="home"}': '1x20 stale' },
    'alertname="IchorClusterRemoved",cluster="home",severity="warning"',
  ],
  [{ ...UP, ichor_source_readable: '0x60' }, 'alertname="IchorSourceUnreadable",severity="warning"'],
  [{ ...UP, ichor_store_reachable: '0x60' }, 'alertname="IchorStoreUnreachable",severity="warning"'],
  [
    { ...UP, [requests('failed')]: '0+1x60', [requests('delivered')]: '3x60' },
    'alertname="IchorWebhookFailing",result="failed",severity="warning",webhook="slack"',
  ],
  [{ ...UP, [requests('failed')]: '0+1x60', [requests('delivered')]: '0+1x60' }, undefined],
];

describe.skipIf(missing.length > 0)('with the real programs of Prometheus', () => {
  test('each alert rule fires for its series, and no other does', async () => {
    const { folder, rules } = await exported();
    const tests = CASES.map(([series, labels]) => ({
      interval: '1m',
      input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
      promql_expr_test: [
        {
          expr: 'ALERTS{alertstate="firing"}',
          eval_time: '40m',
          exp_samples: labels === undefined ? [] : [{ labels: `ALERTS{alertstate="firing",${labels}}`, value: 1 }],
        },
      ],
    }));
    writeFileSync(
      folder.path('tests.yaml'),
      stringify({ rule_files: ['rules.yaml'], evaluation_interval: '1m', tests }),
    );
    promtool('check rules rules.yaml', { cwd: folder.path() });
    promtool('test rules tests.yaml', { cwd: folder.path() });
    for (const { alert } of rules.groups.flatMap((group: { rules: unknown }) => group.rules))
      expect(CASES.map(([, labels]) => labels).join()).toContain(`"${alert}"`);
    expect(parse((await folder.run(['export', 'alerts', '--for', 'operator'])).stdout).spec).toEqual(rules);
  });

  test('the metrics pass the lint, and rules and dashboard name only series and labels that a scrape has', async () => {
    const fleet = await watchedFleet({ home: 4 });
    const { recipient } = await generateIdentity();
    fleet.write('clusters/home.yaml', `${fleet.texts['home']}backup: { maxAge: 1d, recipients: [${recipient}] }\n`);
    fleet.write('clusters/a "broken"\\ one.yaml', 'ichor: 1\n');
    fleet.simulation('home').power('node-3', 'off');
    const watch = await fleet.watch();
    await fleet.clock.until(() => watch.lines.some((line) => line.includes('Took the backup')));
    await watch.looks('home', 4);
    const metrics = await watch.metrics();
    promtool('check metrics', { input: metrics });
    for (const [, name] of metrics.matchAll(/^# TYPE (?!ichor_apply)(\S+)/gm))
      expect(metrics).toMatch(new RegExp(`^${name}[{ ]`, 'm'));

    const { folder, rules, dashboard } = await exported();
    const ofPanels: string[] = dashboard.panels.map(({ targets }: { targets: [{ expr: string }] }) => targets[0].expr);
    const ofRules: string[] = rules.groups.flatMap((group: { rules: { expr: string }[] }) =>
      group.rules.map(({ expr }) => expr),
    );

    for (const query of [...ofPanels, ...ofRules, dashboard.templating.list[1].query]) {
      const [name] = /ichor_\w+/.exec(query) ?? [];
      const series = metrics.split('\n').filter((line) => new RegExp(`^${name}[{ ]`).test(line));
      expect(series, query).not.toEqual([]);
      for (const label of /by \((.*?)\)/.exec(query)?.[1]?.split(', ') ?? [])
        if (label !== 'subject') expect(series.join(), query).toContain(`${label}="`);
    }

    const records = ofPanels.map((expr, index) => ({ record: `panel_${index}`, expr }));
    writeFileSync(folder.path('panels.yaml'), stringify({ groups: [{ name: 'panels', rules: records }] }));
    promtool('check rules panels.yaml', { cwd: folder.path() });
  });

  test('Alertmanager gets an alert again while it lasts, and has it no longer when it is resolved', async () => {
    const fleet = await watchedFleet({ home: 1 });
    fleet.write('alertmanager.yaml', 'route: { receiver: nobody }\nreceivers: [{ name: nobody }]\n');
    const flags = `--config.file=alertmanager.yaml --storage.path=${join(fleet.folder, 'data')} --web.listen-address=127.0.0.1:0 --cluster.listen-address=`;
    const server = spawn('prometheus-alertmanager', flags.split(' '), { cwd: fleet.folder });
    onTestFinished(async () => void (server.kill('SIGKILL') && (await once(server, 'close'))));
    let said = '';
    server.stderr.on('data', (chunk) => (said += chunk));
    const listening = /Listening on" address=(\S+)/;
    await vi.waitFor(() => expect(said).toMatch(listening), { timeout: 120_000 });
    const url = `http://${listening.exec(said)?.[1]}`;
    const active = async () => (await (await fetch(`${url}/api/v2/alerts`)).json()) as { endsAt: string }[];

    const watch = await fleet.watch(`--alert-after 0 --webhook alertmanager=${url}`);
    const alertsWhen = async (isReached: (alerts: { endsAt: string }[]) => boolean) => {
      while (!isReached(await active())) await watch.looks('home');
      return active();
    };
    fleet.simulation('home').power('node-0', 'off');
    const first = await alertsWhen((alerts) => alerts.length > 0);
    expect(first).toMatchObject([
      {
        labels: { alertname: 'IchorClusterUnreachable', cluster: 'home', severity: 'critical' },
        annotations: { summary: 'No node of home answers.' },
      },
    ]);

    await alertsWhen(([alert]) => alert?.endsAt !== first[0]?.endsAt);
    fleet.simulation('home').power('node-0', 'on');
    await alertsWhen((alerts) => alerts.length === 0);
    expect(watch.logged('alert-resolved')).toContainEqual(expect.objectContaining({ alert: 'ClusterUnreachable' }));
  });
});
