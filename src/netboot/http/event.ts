/** The config server's decisions, as events for the terminal, NDJSON and the journal. They contain no code, token or config. */
import type { RequestingMachine } from './machine.ts';

export type ConfigServerEvent = { readonly v: 1; readonly time: number } & ConfigServerFact;

export type ConfigServerFact =
  /** The first machine that identifies as `node` before `until` gets the config, once. */
  | { readonly kind: 'armed'; readonly node: string; readonly until: number }
  /** The machine waits until `why` is resolved or the user enters the code from its console. */
  | { readonly kind: 'waiting'; readonly machine: RequestingMachine; readonly node?: string; readonly why: string }
  | {
      readonly kind: 'approved';
      readonly machine: RequestingMachine;
      readonly by: 'window' | 'code';
      readonly node: string;
    }
  /** The machine gets a document without secrets, which puts Talos in maintenance mode. */
  | { readonly kind: 'to-maintenance'; readonly machine: RequestingMachine }
  /** Emitted before the first byte is sent. From now on the machine may hold the config. */
  | {
      readonly kind: 'sending';
      readonly machine: RequestingMachine;
      readonly node: string;
      readonly by: 'window' | 'code';
    }
  | { readonly kind: 'served'; readonly machine: RequestingMachine; readonly node: string }
  | { readonly kind: 'not-delivered'; readonly machine: RequestingMachine; readonly node: string }
  /** The node runs from its disk, so its config is no longer served. */
  | { readonly kind: 'installed'; readonly node: string }
  /** An unauthorized request for a config. */
  | { readonly kind: 'turned-away'; readonly address: string; readonly why: string };
