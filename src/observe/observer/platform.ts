/** The add-ons that Ichor has installed in the cluster, also those that the file does not name any more. */
import { messageOf } from '../../base/errors.ts';
import { installedAddons } from '../../kubernetes/addons/inventory.ts';
import { gitOpsTools, networkAgents, observeAddon } from '../../kubernetes/addons/observe.ts';
import { read, unread, type Fact, type PlatformObservation } from '../facts/observation.ts';
import type { LiveObserver } from './cluster-observer.ts';
import { isWhole, type FurtherLook } from './further-looks.ts';
import { unlessNewer } from '../../base/format-version.ts';

export function platformLook(): FurtherLook {
  return async (seen, { observer, request, signal }) => {
    if (request.platform !== true && !isWhole(request)) return seen;
    if (seen.kubernetes.kind === 'unread') return { ...seen, platform: unread(seen.kubernetes.why) };
    const first = await readPlatform(observer, signal);
    // One lost answer must not put the installed add-ons into a plan.
    return {
      ...seen,
      platform: first.kind === 'unread' && isWhole(request) ? await readPlatform(observer, signal) : first,
    };
  };
}

async function readPlatform({ kubernetes }: LiveObserver, signal: AbortSignal): Promise<Fact<PlatformObservation>> {
  const session = kubernetes.session();
  if (session === undefined) return unread('no API server has answered yet');
  try {
    const { objects } = session;
    const [agents, tools, names] = await Promise.all([
      networkAgents(objects, { signal }),
      gitOpsTools(objects, { signal }),
      installedAddons(objects, { signal }),
    ]);
    const addons = await Promise.all(names.map((name) => observeAddon(objects, name, { signal })));
    const found = addons.flatMap((addon) => (addon === undefined ? [] : [addon]));
    return read(
      { addons: found, networkAgents: agents, gitOpsTools: tools },
      `Kubernetes API at ${session.target.host}`,
    );
  } catch (reason) {
    signal.throwIfAborted();
    unlessNewer(reason);
    return unread(messageOf(reason));
  }
}
