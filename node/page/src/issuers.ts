/** What the node says about logins through an identity provider, and which ones the login page offers (pure). */

export interface ResourceServer {
  id: string;
  label: string;
  index: number;
  oauth_provider_url: string;
  oauth_initiated_logon_type: "sp_initiated" | "idp_initiated";
  oauth_metadata_url?: string;
  oauth_client_id?: string;
  oauth_scopes?: string;
  oauth_authorization_endpoint_params?: Record<string, string>;
  oauth_token_endpoint_params?: Record<string, string>;
  /** These three replace the addresses in the issuer's discovery document. */
  authorization_endpoint?: string;
  token_endpoint?: string;
  end_session_endpoint?: string;
  /** The client has a secret, so its token requests go through the node. */
  token_relay?: boolean;
}

/** The answer to `GET /api/auth`. */
export interface AuthSettings {
  oauth_disable_basic_auth?: boolean;
  oauth_resource_servers?: Record<string, ResourceServer>;
  /** In minutes. */
  login_session_timeout?: number;
}

export interface Offer {
  servers: ResourceServer[];
  passwords: boolean;
}

export const byPortal = (server: ResourceServer) => server.oauth_initiated_logon_type === "idp_initiated";

/** A link may ask for one way with `strict_auth_mechanism`, or put one first with `preferred_auth_mechanism`. */
export function offerOf(settings: AuthSettings, query: URLSearchParams): Offer {
  const named = (parameter: string) => (one: ResourceServer) => query.get(parameter) === `oauth2:${one.id}`;
  const preferred = named("preferred_auth_mechanism");
  const servers = Object.values(settings.oauth_resource_servers ?? {}).sort(
    (a, b) => Number(preferred(b)) - Number(preferred(a)) || a.index - b.index,
  );
  const passwords = !settings.oauth_disable_basic_auth;
  if (passwords && query.get("strict_auth_mechanism") === "basic") return { servers: [], passwords };
  const only = servers.find(named("strict_auth_mechanism"));
  return only ? { servers: [only], passwords: false } : { servers, passwords };
}

/** When a token that lasts `seconds` is renewed, in ms from now: a minute before its end, or halfway if it is short. */
export const renewalDelay = (seconds: number) => Math.max(seconds / 2, seconds - 60) * 1000;
