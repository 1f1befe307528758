import type { IchorContext } from '../../context.ts';
import { requireCluster } from '../../cluster-file.ts';
import { prepareFactoryImages } from '../../../app/runs/image-factory.ts';
import { requiredInstaller, requiredMedia } from '../../../images/required-images.ts';
import { say } from '../../output.ts';
import { openEnvironment } from '../../world.ts';
import type { SubmitFlags } from './route.ts';
import { createYesNoPrompt } from '../../cluster/approval.ts';
import { selectNodes } from '../../../app/project/cluster-file.ts';

export async function runSubmit(this: IchorContext, flags: SubmitFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const nodes = selectNodes(cluster, flags.node);
  const { fetchImages, simulated } = openEnvironment(this, flags);
  const access = {
    fetch: fetchImages,
    confirmed: flags.confirm,
    ask: createYesNoPrompt(this),
    isSimulated: simulated !== undefined,
  };
  const wanted = nodes.flatMap((node) => [requiredInstaller(cluster, node), requiredMedia(cluster, node)]);
  await prepareFactoryImages(this, cluster, { access, wanted }, this.signal);
  say(this, `The images of ${nodes.map(({ name }) => name).join(', ')} can be pulled.`);
}
