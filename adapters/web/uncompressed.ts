interface Fetching {
  fetch(input: string | Request, init?: RequestInit): Promise<Response>;
}

/**
 * Hides `Accept-Encoding` from the agent. workerd compresses every response that says it is
 * compressed, so a client would get it compressed twice.
 */
export function uncompressed<Agent extends Fetching>(agent: Agent): Agent {
  const { fetch } = agent;
  agent.fetch = (input, init) => {
    const request = new Request(typeof input === "string" ? new URL(input, "http://agent") : input, init);
    request.headers.delete("accept-encoding");
    return fetch(request);
  };
  return agent;
}
