/** The login page. */

import { useEffect, useState } from "preact/hooks";
import { get } from "../api";
import { type AuthSettings, offerOf } from "../issuers";
import { logIn, resume } from "../login";
import { Field, Form } from "../parts/basics";
import { session } from "../session";
import { arrival, goToIssuer, takeProxyToken, takeToken } from "../sso";
import { loginTrouble } from "../token";

const RETRY_MS = 2000;

/** The node's login settings, once a token that came with the page has been tried. */
function useAuthSettings(): AuthSettings | undefined {
  const [settings, setSettings] = useState<AuthSettings>();
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const stop = new AbortController();
    const ask = async () => {
      try {
        const answer = await get<AuthSettings>("/auth", stop.signal);
        await takeToken(answer);
        if (!session.value) await resume().catch(() => undefined);
        if (!session.value) await takeProxyToken(answer);
        setSettings(answer);
      } catch {
        setSettings((before) => before ?? {});
        if (!stop.signal.aborted) timer = setTimeout(ask, RETRY_MS);
      }
    };
    void ask();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, []);
  return settings;
}

export function Login() {
  const settings = useAuthSettings();
  const offer = settings && offerOf(settings, arrival.searchParams);
  const several = Object.keys(settings?.oauth_resource_servers ?? {}).length > 1;
  return (
    <main class="login">
      <h1>Warren</h1>
      {loginTrouble.value && (
        <p class="trouble" role="alert">
          {loginTrouble.value}
        </p>
      )}
      {!offer && <p class="faint">…</p>}
      {offer?.servers.map((server) => (
        <Form
          key={server.id}
          action={
            several || server.label !== server.id ? `Log in to ${server.label}` : "Log in with single sign-on"
          }
          send={async () => {
            await goToIssuer(server);
            return "";
          }}
        >
          {null}
        </Form>
      ))}
      {offer?.passwords && (
        <Form
          action="Log in"
          keep
          send={async ({ user = "", password = "" }) => {
            await logIn(user, password);
            return "";
          }}
        >
          <Field label="Username" name="user" required />
          <Field label="Password" name="password" type="password" />
        </Form>
      )}
    </main>
  );
}
