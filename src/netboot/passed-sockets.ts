/** File descriptors of already open sockets, by protocol. If one is absent, the server opens that port itself. */
export interface PassedSockets {
  /** UDP port 67, bound to the interface on which broadcasts are sent. */
  readonly dhcp?: number;
  /** UDP port 4011. */
  readonly proxydhcp?: number;
  /** UDP port 69. */
  readonly tftp?: number;
  readonly http?: number;
}
