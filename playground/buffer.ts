/** `dns-packet` needs the global Buffer of Node. The build puts this one in its place. */
export { Buffer } from "buffer";
