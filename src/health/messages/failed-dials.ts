/** How a Go program says that it could not connect to a port. The port tells which server it has called. */
export function failedDials(port: number): readonly string[] {
  return [
    'connect: connection refused',
    'connect: no route to host',
    'connect: network is unreachable',
    'connect: host is down',
    'i/o timeout',
  ].map((reason) => `dial tcp …:${port}: ${reason}`);
}
