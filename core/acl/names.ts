/** The names that users may give to records. */

export const namePatterns = {
  /** Consul allows one "/" since 1.16. */
  Policy: /^(?=.{1,128}$)[\w-]+(?:\/[\w-]*)?$/,
  Role: /^[\w-]{1,256}$/,
  "Auth Method": /^[\w-]{1,128}$/,
} as const;
