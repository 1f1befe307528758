import { backedUpWorld, filesIn, fileWithBackups, runTask, setFiles } from '../../support/backed-up-volumes.ts';
import { memoryVolumeBackups } from '../../support/memory-volume-backups.ts';
import { describeVolumeTasks } from './volume-tasks.ts';

const NODE = 'w-1';

describeVolumeTasks('on the simulator', async () => {
  const world = await backedUpWorld(fileWithBackups('retention: { daily: 1 }, exclude: [cache]'));

  return {
    write: async (folder, files) => setFiles(world, NODE, folder, { ...filesIn(world, NODE, folder), ...files }),
    read: async (folder) => filesIn(world, NODE, folder),
    remove: async (folder) => setFiles(world, NODE, folder, {}),
    async unmount() {
      const documents = (world.rendered.get(NODE)?.config ?? '').split('\n---\n');
      const config = documents.filter((document) => !document.includes('kind: UserVolumeConfig')).join('\n---\n');
      await world.ask(NODE, (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
    },
    run: (task, ...items) => runTask(world, Object({ node: NODE, task, items })),
    backups: () => memoryVolumeBackups(world.simulation).list(new AbortController().signal),
  };
});
