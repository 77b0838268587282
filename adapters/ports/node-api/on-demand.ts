/** The large ports that most commands never use. runtime.ts imports them together, at first use. */
export { createHttpServer } from "./http/http-server.ts";
export { createDatagrams, exchange, joinMulticastGroup } from "./net/datagrams.ts";
export { createDnsResolver } from "./net/names.ts";
