/** The config server's events as lines for a person. */
import type { ConfigServerEvent } from '../../netboot/http/event.ts';
import type { RequestingMachine } from '../../netboot/http/machine.ts';

export function renderConfigServerEvent(event: ConfigServerEvent): string {
  return `[${clockTime(event.time)}] ${describe(event)}`;
}

function describe(event: ConfigServerEvent): string {
  switch (event.kind) {
    case 'armed':
      return `${event.node} is armed: it can fetch its config once, until ${clockTime(event.until)}`;
    case 'waiting':
      return `${waitingText(event)}\n  the machine is ${describeMachine(event.machine)}\n  ${approvalHint(event.node)}`;
    case 'approved':
      return `${event.node}: ${event.by === 'window' ? 'armed' : 'approved by its code'}; it is ${describeMachine(event.machine)}`;
    case 'to-maintenance':
      return `sent to maintenance, without a config: ${describeMachine(event.machine)}`;
    case 'sending':
      return `${event.node}: sending its config to ${event.machine.address}`;
    case 'served':
      return `${event.node} received its config`;
    case 'not-delivered':
      return `${event.node}: the connection broke before the whole config was sent. The machine may ask again.`;
    case 'installed':
      return `${event.node} is installed, so its config is no longer served`;
    case 'turned-away':
      return `rejected ${event.address}: ${event.why}`;
  }
}

function waitingText({ node, why }: ConfigServerEvent & { kind: 'waiting' }): string {
  const isAboutNode = node !== undefined && why.startsWith(`${node} `);

  return `${node ?? 'a machine'} is waiting for a config because ${isAboutNode ? `it${why.slice(node.length)}` : why}`;
}

function approvalHint(node: string | undefined): string {
  return node === undefined
    ? 'If the machine is yours, add it to the cluster file, or type `maintenance` and the code on its console.'
    : 'Type the code on its console to give it the config.';
}

function describeMachine({ address, neighbour, mac, uuid, serial }: RequestingMachine): string {
  return [
    address,
    ...(mac === undefined ? [] : [`MAC ${mac}`]),
    ...(neighbour === undefined || neighbour === mac ? [] : [`speaking through ${neighbour}`]),
    ...(uuid === undefined ? [] : [`UUID ${uuid}`]),
    ...(serial === undefined ? [] : [`serial ${serial}`]),
  ].join(', ');
}

function clockTime(time: number): string {
  return new Date(time).toLocaleTimeString('en-GB');
}
