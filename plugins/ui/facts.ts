/** The server writes these into the page. Everybody who reaches the port can read them. */
export interface PageConfig {
  /** The agent's own datacenter. Without it, the page asks the API. */
  readonly datacenter?: string;
  /** The template of a link on every service, with `{{Service.Name}}` and `{{Datacenter}}`. */
  readonly dashboard?: string;
  /** Replaces `consul` in suggested commands, for an agent that `npm start` has started. */
  readonly command?: string | undefined;
}
