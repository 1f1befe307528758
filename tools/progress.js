// A reporter for Vitest. Outside a terminal Vitest prints a line only when a file ends, and a large table takes minutes.
const INTERVAL_MS = 20_000;

export default class Progress {
  #running = new Set();
  #ended = 0;
  #timer;

  onTestRunStart(files) {
    if (!process.stdout.isTTY) this.#timer = setInterval(() => this.#print(files.length), INTERVAL_MS).unref();
  }

  onTestModuleStart(module) {
    this.#running.add(module);
  }

  onTestModuleEnd(module) {
    this.#running.delete(module);
    this.#ended += 1;
  }

  onTestRunEnd() {
    clearInterval(this.#timer);
  }

  #print(total) {
    const running = [...this.#running].map(({ relativeModuleId, children }) => {
      const all = [...children.allTests()].length;
      const pending = [...children.allTests('pending')].length;
      return `; ${relativeModuleId}: ${all - pending} of ${all} tests`;
    });
    process.stdout.write(`Progress: ${this.#ended} of ${total} files${running.join('')}\n`);
  }
}
