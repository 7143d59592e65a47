// A reverse proxy with the usual defaults: it replaces the Host header, and answers 502 for a node that has gone.
import { once } from "node:events";
import http from "node:http";
import https from "node:https";

/**
 * Passes the paths below `prefix` on to a port of this host. It ends TLS if it has a key and a certificate. A test may
 * set `onAnswer(request, answer, response)`, which returns true if the proxy is not to pass that answer on.
 */
export async function startProxy(port, prefix = "/", tls = undefined) {
  const serve = (request, response) => {
    if (!request.url.startsWith(prefix)) return response.writeHead(404).end();
    const fail = () => {
      if (response.headersSent) response.destroy();
      else response.writeHead(502, { "content-type": "text/html" }).end("<h1>Bad Gateway</h1>");
    };
    const { host, ...headers } = request.headers;
    const onward = http.request({
      host: "127.0.0.1",
      port,
      method: request.method,
      path: request.url,
      headers: { ...headers, "x-forwarded-host": host },
      agent: false,
    });
    onward.on("error", fail).on("response", async (answer) => {
      answer.on("error", fail);
      if (await proxy.onAnswer?.(request, answer, response)) return;
      answer.pipe(response.writeHead(answer.statusCode, answer.headers));
    });
    response.on("close", () => onward.destroy());
    request.pipe(onward);
  };
  const server = tls ? https.createServer(tls, serve) : http.createServer(serve);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const proxy = { url: `${tls ? "https" : "http"}://broker.test:${server.address().port}${prefix}` };
  return proxy;
}
