/** The built client in a process of its own: proxies, permissions, garbage, and its exit. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import http from "node:http";
import http2 from "node:http2";
import https from "node:https";
import net, { type AddressInfo } from "node:net";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createSite } from "../adapters/fetch/suite.ts";
import { testAuthority } from "../support/certificates.ts";
import { createAgent } from "../support/embedded.ts";
import { assert, describe, it } from "../support/harness.ts";
import { root, run, runtimeProgram, temporaryFolder } from "../support/program.ts";

const flags = {
  node: ["--expose-gc"],
  bun: ["--expose-gc"],
  deno: ["run", "--no-prompt", "--no-config", "--no-lock", "--v8-flags=--expose-gc", "--allow-net"],
};

async function listen(server: net.Server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { port: (server.address() as AddressInfo).port, [Symbol.dispose]: () => void server.close() };
}

function write(name: string, content: string): string {
  const file = join(temporaryFolder(), name);
  writeFileSync(file, content);
  return file;
}

function proxyVariables(port: number) {
  const proxy = `http://me:pw@127.0.0.1:${port}`;
  return { HTTP_PROXY: proxy, http_proxy: proxy, HTTPS_PROXY: proxy, NO_PROXY: "", no_proxy: "", NODE_USE_ENV_PROXY: "1" };
}

for (const runtime of ["node", "bun", "deno"] as const)
  describe(`the built client on ${runtime}`, () => {
    async function outputOf(entry: string, source: string, env: Record<string, string>, permissions: string[] = []) {
      const file = write("app.mjs", `import { createClient } from "${pathToFileURL(join(root, "dist", entry))}";${source}`);
      const args = [...flags[runtime], ...(runtime === "deno" ? permissions : []), file];
      const { stdout, stderr } = await run(runtimeProgram(runtime), args, { env: { ...env, NO_COLOR: "1" } });
      return stdout.trim() || stderr;
    }

    it(`proconsul/client on ${runtime} uses a proxy except for loopback and NO_PROXY, and tunnels HTTPS`, async () => {
      const authority = await testAuthority();
      const keys = await authority.issue({ role: "server", dnsNames: ["agent.invalid"] });
      const seen: string[] = [];
      const record = ({ method, url, headers }: http.IncomingMessage) =>
        seen.push(`${method} ${url} ${headers["x-consul-token"]} ${headers["proxy-authorization"]}`);
      const respond =
        (name: string): http.RequestListener =>
        (_, response) =>
          response.end(`"${name}"`);
      using plain = await listen(http.createServer(respond("direct")));
      using secure = await listen(https.createServer(keys, respond("tunnel")).on("request", record));
      const server = http.createServer(respond("proxy")).on("request", record);
      server.on("connect", (request, socket) => {
        record(request);
        socket.on("error", () => {}).write("HTTP/1.1 200 OK\r\n\r\n");
        socket.pipe(net.connect(secure.port, "127.0.0.1").on("error", () => {})).pipe(socket);
      });
      using proxy = await listen(server);
      const addresses = [
        `127.0.0.1:${plain.port}`,
        `0.0.0.0:${plain.port}`,
        "agent.invalid:6000",
        "https://agent.invalid",
        "https://other.invalid",
      ];
      const source = `for (const address of ${JSON.stringify(addresses)})
        console.log(await createClient({ address, token: "secret", timeout: "3m" }).request("/a").catch(({ code }) => code));`;
      const env = { ...proxyVariables(proxy.port), NO_PROXY: "0.0.0.0/8", NODE_EXTRA_CA_CERTS: write("ca.pem", authority.ca) };
      const output = await outputOf("client-mesh.mjs", source, env, ["--allow-env", "--allow-read", "--allow-sys"]);
      assert.deepEqual(output.split("\n"), ["direct", "direct", "proxy", "tunnel", "unavailable"]);
      assert.deepEqual(seen, [
        "GET http://agent.invalid:6000/a secret Basic bWU6cHc=",
        "CONNECT agent.invalid:443 undefined Basic bWU6cHc=",
        "GET /a secret undefined",
        "CONNECT other.invalid:443 undefined Basic bWU6cHc=",
      ]);
    });

    it(`consul.fetch on ${runtime} calls instances without a proxy, and exits despite an unread body`, async () => {
      await using agent = await createAgent();
      using site = createSite(agent.url!);
      const authority = await testAuthority();
      const keys = await authority.issue({ role: "server", dnsNames: ["secure"] });
      let unread = 0;
      const handler: http.RequestListener = ({ url, httpVersion }, response) => {
        if (url === "/") return response.end(unread > 0 ? "" : httpVersion);
        unread++;
        return response.on("close", () => unread--).write("endless");
      };
      using secure = await listen(https.createServer(keys, handler));
      using cleartext = await listen(http2.createServer(handler as never));
      await site.start("plain", "plain", {}, handler);
      await site.list("secure", "secure", secure.port, { Meta: { scheme: "https" } });
      await site.list("h2c", "h2c", cleartext.port, { Meta: { protocol: "http2" } });
      const source = `const consul = createClient(${JSON.stringify({ address: agent.url, tls: { ca: authority.ca } })});
        for (const url of ["http://plain/", "http://secure/", "http://h2c/"]) {
          await consul.fetch(url + "endless").then(() => {});
          let version;
          while (!(version = await (await consul.fetch(url)).text())) await new Promise((resolve) => setTimeout(resolve, 10, gc()));
          console.log(version);
        }
        await consul.close();`;
      assert.equal(await outputOf("client-mesh.mjs", source, proxyVariables(1)), "1.1\n1.1\n2.0");
    });
  });
