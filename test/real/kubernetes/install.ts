/** Installs an add-on as one run of Ichor does it. */
import { AddonInstaller } from '../../../src/addons/installer.ts';
import type { AddonSources } from '../../../src/addons/make-addon.ts';
import type { Recipe } from '../../../src/addons/recipe.ts';
import { recipeText } from '../../../src/addons/recipes.ts';
import type { AddonOutcome } from '../../../src/kubernetes/addons/apply.ts';
import type { KubernetesSession } from '../../../src/kubernetes/port.ts';
import { wallClock } from '../../../src/base/system.ts';
import { poll } from '../../support/poll.ts';

const refused = (): Promise<never> => Promise.reject(new Error('nothing else is read'));

/** Of a run of its own: nothing is remembered from the one before. It waits as a run does, until all is applied. */
export async function installOn(
  session: KubernetesSession,
  recipe: Recipe,
  own: Partial<AddonSources> = {},
): Promise<AddonOutcome> {
  const sources: AddonSources = {
    charts: { render: refused },
    helmImage: '',
    readFile: refused,
    readRepository: async () => undefined,
    secret: refused,
    password: () => 'made',
    ...own,
  };
  const installer = new AddonInstaller(sources, wallClock);
  const { signal } = new AbortController();
  const options = { session, digest: recipeText(recipe), force: false, signal, report: () => undefined };
  return poll(
    'the add-on to be applied',
    async () => {
      const outcome = await installer.install(recipe, options);
      return outcome.kind === 'applied' && outcome;
    },
    { intervalMs: 100 },
  );
}
