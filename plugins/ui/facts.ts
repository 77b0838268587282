/** The server writes these into the page. Everybody who reaches the port can read them. */
export interface PageConfig {
  /** The agent's own datacenter. Without it, the page asks the API. */
  readonly datacenter?: string;
  /** The template of a link on every service, with `{{Service.Name}}` and `{{Datacenter}}`. */
  readonly dashboard?: string;
}
