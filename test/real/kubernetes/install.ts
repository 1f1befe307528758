/** Installs an add-on as one run of Ichor does it. */
import { AddonInstaller } from '../../../src/addons/installer.ts';
import { readLiveAddon } from '../../../src/addons/live-addon.ts';
import { observeAddon } from '../../../src/addons/observe.ts';
import type { Recipe } from '../../../src/addons/recipe.ts';
import { recipeText } from '../../../src/addons/recipes.ts';
import type { AddonSources } from '../../../src/addons/sources.ts';
import { wallClock } from '../../../src/base/system.ts';
import type { AddonOutcome } from '../../../src/kubernetes/addons/apply.ts';
import type { KubernetesSession, ObjectServer } from '../../../src/kubernetes/port.ts';
import { testDigest } from '../../support/addon-operator.ts';
import { poll } from '../../support/poll.ts';

const refused = (): Promise<never> => Promise.reject(new Error('nothing else is read'));
const { signal } = new AbortController();
const call = { signal, report: () => undefined };

function installerWith(own: Partial<AddonSources>): AddonInstaller {
  const sources = { helm: refused, helmImage: '', readFile: refused, readRepository: refused, secret: refused };
  return new AddonInstaller({ ...sources, password: () => 'made', ...own }, wallClock, testDigest);
}

/** Waits as a run does, until all is applied. */
export function installOn(
  session: KubernetesSession,
  recipe: Recipe,
  own: Partial<AddonSources> = {},
): Promise<AddonOutcome> {
  const installer = installerWith(own);
  const order = { recipeDigest: testDigest(recipeText(recipe)), overwrites: false, adopts: false, onlyRepairs: false };
  return poll('the add-on to be applied', async () => {
    const outcome = await installer.install(recipe, order, { ...call, session });
    return outcome.kind === 'applied' && outcome;
  });
}

export function removeFrom(session: KubernetesSession, name: string, own: Partial<AddonSources>) {
  return installerWith(own).remove(name, {}, { ...call, session });
}

export function liveAddon(server: ObjectServer, name: string) {
  return readLiveAddon(server, { name, recipe: undefined, workloads: [] }, signal);
}

export async function observed(server: ObjectServer, name: string) {
  return observeAddon(await liveAddon(server, name), undefined, {
    server,
    sources: undefined,
    digest: testDigest,
    signal,
  });
}
