import { forward } from "proconsul/edge";

export { Consul } from "proconsul/edge";

export default {
  // Each name is a Consul of its own.
  fetch: (request, env) => forward(request, env.CONSUL.getByName("main")),
};
