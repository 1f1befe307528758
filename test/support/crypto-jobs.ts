/** Tracks the jobs of WebCrypto, which age uses. They run on other threads, and Node.js does not list them among its open requests. */
const METHODS = ['deriveBits', 'digest', 'exportKey', 'generateKey', 'importKey'];

const running = new Set<Promise<unknown>>();

for (const name of METHODS) {
  const start = Reflect.get(crypto.subtle, name).bind(crypto.subtle);

  Reflect.set(crypto.subtle, name, (...args: readonly unknown[]) => {
    const job: Promise<unknown> = start(...args).finally(() => running.delete(job));
    running.add(job);

    return job;
  });
}

/** Waits for the jobs that are running now, and resolves with false if there were none. */
export async function waitForCryptoJobs(): Promise<boolean> {
  const jobs = [...running];
  await Promise.allSettled(jobs);

  return jobs.length > 0;
}
