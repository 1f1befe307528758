/** `npm run docs:pictures`: draws the README's pictures: `ichor apply` on a terminal against simulated machines, and the web view. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runInGuideShell } from '../support/guide-shell.ts';
import { COLUMNS, renderPicture, screenAfter, type Row } from '../../tools/terminal-picture.ts';
import { drawWebView } from './web-view.ts';

const FOLDER = fileURLToPath(new URL('../../docs/pictures/', import.meta.url));

const SCRIPT = `
on_terminal() { echo @@; TERM=xterm SHELL=/bin/sh script --quiet --return --command "stty cols ${COLUMNS} rows 24; $1" /dev/null; }
trap 'kill $(jobs -p); wait' EXIT
use_cluster five-nodes && use_secrets && simulate --holds w-1=lvm || exit
settle
on_terminal 'ichor apply --yes --confirm erase:w-1/sda'
`;

/** The board is redrawn by moving the cursor up and erasing. */
const REDRAW = '\u001b[J';
/** The share of its redraws after which the run is shown: late enough for the nodes to be at different steps. */
const MOMENT = 0.5;

const { code, output } = await runInGuideShell(SCRIPT);
if (code !== 0) throw new Error(`the run ended with ${code}:\n${output}`);
const [, applied = ''] = output.split('@@\n');

const boards = applied.split(REDRAW);
if (boards.length < 2) throw new Error(`the output has no board:\n${output}`);

mkdirSync(FOLDER, { recursive: true });
draw('run', 'ichor apply', await screenAfter(boards[Math.floor(boards.length * MOMENT)] ?? ''));
await drawWebView(`${FOLDER}web-view.png`);

function draw(name: string, command: string, rows: readonly Row[]): void {
  writeFileSync(`${FOLDER}${name}.svg`, renderPicture(`${command} (simulated machines)`, rows));
}
