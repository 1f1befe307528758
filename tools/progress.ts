// A reporter for Vitest. Outside a terminal Vitest prints a line only when a file ends, and a large table takes minutes.
import type { Reporter, TestModule, TestSpecification } from 'vitest/node';

const INTERVAL_MS = 20_000;

export default class Progress implements Reporter {
  readonly #running = new Set<TestModule>();
  #ended = 0;
  #timer: NodeJS.Timeout | undefined;

  onTestRunStart(files: readonly TestSpecification[]): void {
    if (!process.stdout.isTTY) this.#timer = setInterval(() => this.#print(files.length), INTERVAL_MS).unref();
  }

  onTestModuleStart(module: TestModule): void {
    this.#running.add(module);
  }

  onTestModuleEnd(module: TestModule): void {
    this.#running.delete(module);
    this.#ended += 1;
  }

  onTestRunEnd(): void {
    clearInterval(this.#timer);
  }

  #print(total: number): void {
    const running = [...this.#running].map(({ relativeModuleId, children }) => {
      const all = [...children.allTests()].length;
      const pending = [...children.allTests('pending')].length;
      return `; ${relativeModuleId}: ${all - pending} of ${all} tests`;
    });
    process.stdout.write(`Progress: ${this.#ended} of ${total} files${running.join('')}\n`);
  }
}
