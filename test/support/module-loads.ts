/**
 * Tracks `import()` on a Node.js that cannot load TypeScript by itself. There, every import waits for the thread of the loader hooks, and the
 * only sign of that wait is one more active message port.
 */
import { setTimeout } from 'node:timers/promises';

/** Returns a function that waits for the running imports, and resolves with false if there were none. */
export function watchModuleLoads(maxWaitMs: number): () => Promise<boolean> {
  if (Reflect.get(process.features, 'typescript')) return async () => false;

  let idlePorts = countPorts();

  return async () => {
    const deadline = performance.now() + maxWaitMs;
    let ports = countPorts();
    const isLoading = ports > idlePorts;

    while (ports > idlePorts && performance.now() < deadline) {
      await setTimeout(1);
      ports = countPorts();
    }

    // A port that outlasts the deadline belongs to something else, and is not waited for again.
    idlePorts = ports;

    return isLoading;
  };
}

function countPorts(): number {
  return process.getActiveResourcesInfo().filter((kind) => kind === 'MessagePort').length;
}
