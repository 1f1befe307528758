/** The routes of the web view: the files of the page, and its data below `/api/`. */
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Context, Hono } from 'hono';
import type { ContentfulStatusCode } from 'hono/utils/http-status';
import { troubleOf } from '../../app/watch/state.ts';
import { ERROR_CODES, IchorError } from '../../base/errors.ts';
import { withEscapes } from '../../base/visible-text.ts';
import { ViewApi, type ViewSources } from './answers.ts';
import { errorNote } from './cluster-view.ts';
import { guardRequests, requireToken, type Access } from './guard.ts';
import { embeddedFile } from '../../base/executable.ts';
import { inWorld, withClusterNamed, withoutCommands, withWorldNamed } from '../../app/views/cluster-commands.ts';
import { withAccessFlags } from '../../health/without-file/commands.ts';

/** The only static files that are served. tools/build-ui.ts puts them beside the program. */
const FILES = {
  '/': ['index.html', 'text/html'],
  '/app.js': ['app.js', 'text/javascript'],
  '/app.css': ['app.css', 'text/css'],
  '/icon.svg': ['icon.svg', 'image/svg+xml'],
} as const;

type Route = (
  answers: ViewApi,
  names: Readonly<Record<'cluster' | 'id', string>>,
  query: Readonly<Record<string, string | undefined>>,
) => unknown;

/** Keyed by path below `/api/`. */
export const ROUTES: Readonly<Record<string, Route>> = {
  fleet: (answers) => answers.fleet(),
  nodes: (answers) => answers.nodes(),
  'clusters/:cluster': (answers, { cluster }) => answers.cluster(cluster),
  'clusters/:cluster/alerts': (answers, { cluster }) => answers.alerts(cluster),
  'clusters/:cluster/usage': (answers, { cluster }) => answers.usage(cluster),
  'clusters/:cluster/plan': (answers, { cluster }) => answers.plan(cluster),
  'clusters/:cluster/doctor': (answers, { cluster }) => answers.doctor(cluster),
  'clusters/:cluster/protection': (answers, { cluster }) => answers.protection(cluster),
  'clusters/:cluster/boots': (answers, { cluster }) => answers.boots(cluster),
  'clusters/:cluster/runs': (answers, { cluster }) => answers.runs(cluster),
  'clusters/:cluster/runs/:id': (answers, { cluster, id }) => answers.run(cluster, id),
  'clusters/:cluster/nodes/:id': (answers, { cluster, id }) => answers.node(cluster, id),
  'clusters/:cluster/nodes/:id/pods': (answers, { cluster, id }) => answers.pods(cluster, id),
  'clusters/:cluster/nodes/:id/claims': (answers, { cluster, id }) => answers.claims(cluster, id),
  'clusters/:cluster/nodes/:id/logs': (answers, { cluster, id }, { name }) => answers.log(cluster, id, name),
  'clusters/:cluster/nodes/:id/config': (answers, { cluster, id }) => answers.config(cluster, id),
};

/** The access guard does not apply to routes that were registered earlier, such as `/metrics`. */
export function mountView(app: Hono, access: Access, sources: ViewSources): void {
  const answers = new ViewApi(sources);
  const send = async (context: Context, answer: () => unknown, namer?: CommandNamer): Promise<Response> => {
    const [status, shown] = sources.redactor.redactJson(await outcomeOf(answer));

    // Logs and configs are shown as they are.
    const isVerbatim = status === 200 && /\/nodes\/[^/]+\/(logs|config)$/.test(context.req.path);
    const named = namer === undefined || isVerbatim ? (text: string) => text : namer;

    // The page renders text safely, but bidirectional control characters still need escaping.
    const body = JSON.stringify(shown, (key, one: unknown) =>
      typeof one === 'string' ? withEscapes(named(one, key)) : one,
    );
    const etag = `"${createHash('sha256').update(body).digest('base64url')}"`;
    const headers = { etag, 'ichor-time': String(Math.round(sources.environment.clock.now())) };
    if (status === 200 && context.req.header('if-none-match')?.endsWith(etag)) return context.body(null, 304, headers);

    return context.body(body, status, { ...headers, 'content-type': 'application/json' });
  };
  app.use(guardRequests(access));
  app.use('/api/*', requireToken(access));

  for (const [path, route] of Object.entries(ROUTES))
    app.get(`/api/${path}`, (context) => {
      const names = { cluster: '', id: '', ...context.req.param() };
      return send(context, () => route(answers, names, context.req.query()), commandNamer(sources, names.cluster));
    });

  for (const [path, [name, type]] of Object.entries(FILES))
    app.get(path, async (context) => {
      const text =
        embeddedFile(`ui/${name}`)?.toString() ??
        (await readFile(new URL(`ui/${name}`, import.meta.url), 'utf8').catch(() => undefined));
      if (text !== undefined) return context.body(text, 200, { 'content-type': `${type}; charset=utf-8` });

      return send(context, () =>
        Promise.reject(new IchorError('not-found', 'the web view is not built', { hint: 'Run `npm run build`.' })),
      );
    });
}

/** `field` is the text's key in the answer. */
type CommandNamer = (text: string, field: string) => string;

const ADVICE_FIELDS: ReadonlySet<string> = new Set(['hint', 'remedy', 'fix', 'renewal']);

/** Makes the commands in a text act on this cluster, and on its simulation if it is one. A text may also be just a command. */
function commandNamer({ watch, environment: { simulated }, rehearsal }: ViewSources, cluster: string): CommandNamer {
  const { file, accessFlags } = watch.state(cluster) ?? {};

  return (text, field) => {
    if (rehearsal !== undefined && ADVICE_FIELDS.has(field)) return withoutCommands(text);

    const named = file === undefined || accessFlags ? withAccessFlags(text, accessFlags) : withClusterNamed(text, file);
    const isCommand = /^ichor \S+ [^`\n]*[^`\n.]$/.test(named) && named.includes(file ?? '.yaml');

    return isCommand && simulated !== undefined ? inWorld(named, simulated) : withWorldNamed(named, simulated);
  };
}

type Outcome = readonly [ContentfulStatusCode, unknown];

async function outcomeOf(answer: () => unknown): Promise<Outcome> {
  try {
    return [200, await answer()];
  } catch (reason) {
    return errorOutcome(reason);
  }
}

function errorOutcome(reason: unknown): Outcome {
  const trouble = troubleOf(reason);
  const { http } = ERROR_CODES[trouble.code];
  return [http === 200 || http === 499 ? 503 : http, errorNote(trouble)];
}
