/** `dns-packet` needs the global Buffer of Node. The build puts this one in its place. */
// biome-ignore lint/style/useNodejsImportProtocol: this is the npm package for browsers
export { Buffer } from "buffer";
