/** The Chromium of this computer, for the web view. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium, type Browser, type BrowserContextOptions, type Page } from 'playwright-core';

export const CHROMIUM: string | undefined = (process.env['PATH'] ?? '')
  .split(delimiter)
  .flatMap((folder) => ['chromium', 'chromium-browser', 'google-chrome'].map((name) => join(folder, name)))
  .find((path) => existsSync(path));

export const NO_CHROMIUM = 'needs Chromium: apt-get install chromium';

/** It can resolve no name, so it reaches only addresses that it is given. */
export function openBrowser(): Promise<Browser> {
  if (CHROMIUM === undefined) throw new Error(NO_CHROMIUM);
  const args = ['--disable-gpu', '--disable-quic', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'];
  return chromium.launch({ executablePath: CHROMIUM, args, timeout: 300_000 });
}

export interface Tab {
  readonly page: Page;
  /** Errors of scripts, breaches of the content policy, and dialogs. */
  readonly faults: string[];
  readonly requests: string[];
}

export async function openTab(browser: Browser, options: BrowserContextOptions = {}): Promise<Tab> {
  const context = await browser.newContext({
    viewport: { width: 1280, height: 800 },
    reducedMotion: 'reduce',
    ...options,
  });
  context.setDefaultTimeout(240_000);
  const tab: Tab = { page: await context.newPage(), faults: [], requests: [] };
  context.on('request', (request) => tab.requests.push(request.url()));
  context.on('weberror', (error) => tab.faults.push(error.error().message));
  context.on('dialog', (dialog) => tab.faults.push(dialog.message()));
  context.on('console', (message) => {
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
      tab.faults.push(message.text());
  });

  return tab;
}
