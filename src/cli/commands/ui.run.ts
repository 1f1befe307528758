/** The code of `ichor ui`. */
import { localFiles } from '../../app/watch/watch.ts';
import type { IchorContext } from '../context.ts';
import { listenAddress } from '../listen.ts';
import { print, say } from '../output.ts';
import { serveView } from '../serve-view.ts';
import { openWatchedAccess } from '../cluster/watched-cluster.ts';
import type { UiFlags } from './ui.ts';
import { unredacted } from '../unredacted-output.ts';

export async function runUi(this: IchorContext, flags: UiFlags, ...paths: string[]): Promise<void> {
  const files = [flags.file ?? [], paths].flat();
  const { environment, running } = await openWatchedAccess(this, flags, files);
  const { link, watch, ended } = await serveView(this, flags, listenAddress(flags.listen), {
    environment,
    source: running ?? localFiles(this, files),
    intervalMs: flags.interval * 1000,
  });
  watch.subscribe((event) => {
    if (event.kind === 'note' && event.level === 'warn') say(this, `warning: ${event.cluster}: ${event.text}`);
  });
  print(unredacted(this), link);
  say(
    this,
    `Open this link in a browser${link.includes('#') ? '' : ', and enter $ICHOR_UI_TOKEN'}. The view is read-only. Ctrl-C stops it.`,
  );
  await ended;
}
