export { Consul } from "proconsul/edge";

export default {
  // Each name is a Consul of its own.
  fetch: (request, env) => env.CONSUL.getByName("main").fetch(request),
};
