/** The authorization code flow with PKCE. The browser loads this file only for a login through an issuer. */

import {
  ErrorResponse,
  type IdTokenClaims,
  OidcClient,
  type SigninResponse,
  WebStorageStateStore,
} from "oidc-client-ts";
import { type ResourceServer, renewalDelay } from "./issuers";

export interface Tokens {
  access: string;
  refresh?: string | undefined;
  id?: string | undefined;
  scope?: string | undefined;
  /** In ms by this browser's clock. Absent if the issuer named no lifetime. */
  renewAt?: number;
  expiresAt?: number;
}

const TIMEOUT_S = 25;

const onThisNode = (path: string) => new URL(path, location.href).href;

function clientOf(server: ResourceServer): OidcClient {
  const relay = `js/oidc-oauth/token?resource_server=${encodeURIComponent(server.id)}`;
  return new OidcClient({
    authority: server.oauth_provider_url,
    metadataUrl: server.oauth_metadata_url ?? "",
    metadataSeed: {
      ...(server.authorization_endpoint ? { authorization_endpoint: server.authorization_endpoint } : {}),
      ...(server.token_endpoint ? { token_endpoint: server.token_endpoint } : {}),
      ...(server.end_session_endpoint ? { end_session_endpoint: server.end_session_endpoint } : {}),
      ...(server.token_relay ? { token_endpoint: onThisNode(relay) } : {}),
    },
    client_id: server.oauth_client_id ?? "",
    scope: server.oauth_scopes ?? "",
    redirect_uri: onThisNode("js/oidc-oauth/login-callback.html"),
    post_logout_redirect_uri: onThisNode("./"),
    extraQueryParams: server.oauth_authorization_endpoint_params ?? {},
    extraTokenParams: server.oauth_token_endpoint_params ?? {},
    stateStore: new WebStorageStateStore({ store: sessionStorage }),
    requestTimeoutInSeconds: TIMEOUT_S,
  });
}

function tokensOf(response: SigninResponse): Tokens {
  if (!response.access_token) throw new Error("The issuer's answer has no access token.");
  const seconds = response.expires_in;
  return {
    access: response.access_token,
    refresh: response.refresh_token,
    id: response.id_token,
    scope: response.scope,
    ...(seconds === undefined
      ? {}
      : { renewAt: Date.now() + renewalDelay(seconds), expiresAt: Date.now() + seconds * 1000 }),
  };
}

/** Returns the address of the issuer's login page. */
export async function authorizationUrl(server: ResourceServer): Promise<string> {
  if (!isSecureContext)
    throw new Error("Browsers allow this login only on a page that is served over HTTPS or from localhost.");
  try {
    return (await clientOf(server).createSigninRequest({ nonce: crypto.randomUUID() })).url;
  } catch (error) {
    throw new Error(`${server.oauth_metadata_url} cannot be read: ${(error as Error).message}`);
  }
}

/** Checks the state in the address to which the issuer sent the browser, and exchanges its code. */
export const redeem = async (server: ResourceServer, url: string) =>
  tokensOf(await clientOf(server).processSigninResponse(url));

/** Returns null if the issuer refuses, and throws if another attempt may succeed. */
export async function refresh(server: ResourceServer, old: Tokens): Promise<Tokens | null> {
  try {
    const response = await clientOf(server).useRefreshToken({
      state: {
        refresh_token: old.refresh ?? "",
        session_state: null,
        profile: {} as IdTokenClaims,
        ...(old.id ? { id_token: old.id } : {}),
        ...(old.scope ? { scope: old.scope } : {}),
      },
      extraTokenParams: server.oauth_token_endpoint_params ?? {},
      timeoutInSeconds: TIMEOUT_S,
    });
    return { ...tokensOf(response), refresh: response.refresh_token ?? old.refresh };
  } catch (error) {
    const passing = ["temporarily_unavailable", "server_error"];
    if (error instanceof ErrorResponse && !passing.includes(error.error ?? "")) return null;
    throw error;
  }
}

/** Revokes the refresh token if the issuer allows that, and returns the address of its logout page, if it has one. */
export async function logoutUrl(server: ResourceServer, tokens: Tokens): Promise<string | undefined> {
  const client = clientOf(server);
  if (tokens.refresh && !server.token_relay)
    await client.revokeToken(tokens.refresh, "refresh_token").catch(() => undefined);
  if (!(await client.metadataService.getEndSessionEndpoint())) return undefined;
  const hint = tokens.id ? { id_token_hint: tokens.id } : {};
  return (await client.createSignoutRequest({ ...hint, client_id: client.settings.client_id })).url;
}
