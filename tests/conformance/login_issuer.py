"""An issuer at which people log in: the authorization code flow with PKCE, refresh tokens, logout."""

import hashlib
import html
import secrets
import urllib.parse

from issuer import HttpsIssuer
from tokens import b64

SECRET = "only-the-node-knows"


class LoginIssuer(HttpsIssuer):
    """The client `public` has no secret, and `confidential` has SECRET. Codes and refresh tokens work once.

    /realm/seen lists the requests so far, and /realm/mint returns a token, for tests in a browser."""

    def __init__(self, folder):
        self.codes, self.refresh_tokens = {}, {}
        super().__init__(folder)

    def page_config(self):
        """A node with three resource servers: one for each client, and one behind a portal."""
        page = "management.oauth_resource_servers"
        return self.config() + (
            "auth_oauth2.scope_prefix = mq.\n"
            "auth_oauth2.resource_servers.1.id = secret\nauth_oauth2.resource_servers.2.id = portal\n"
            "management.oauth_enabled = true\nmanagement.oauth_client_id = public\n"
            "management.oauth_scopes = openid mq.tag:administrator\n"
            "management.oauth_authorization_endpoint_params.audience = mq\n"
            "management.oauth_token_endpoint_params.tenant = east\n"
            f"{page}.1.id = mq\n{page}.1.label = Production\n"
            f"{page}.2.id = secret\n{page}.2.oauth_client_id = confidential\n"
            f"{page}.2.oauth_client_secret = {SECRET}\n"
            f"{page}.2.oauth_authorization_endpoint_params.audience = secret\n"
            f"{page}.3.id = portal\n{page}.3.oauth_initiated_logon_type = idp_initiated\n"
            f"{page}.3.oauth_provider_url = {self.url}/portal\n")

    def metadata(self):
        return {**super().metadata(), "authorization_endpoint": f"{self.url}/authorize",
                "token_endpoint": f"{self.url}/token", "end_session_endpoint": f"{self.url}/logout",
                "revocation_endpoint": f"{self.url}/revoke"}

    def answer(self, request):
        serve = getattr(self, "_serve_" + request.path.removeprefix("/realm/"), None)
        return serve(request.fields) if serve else super().answer(request)

    @staticmethod
    def _page(body):
        return 200, f"<!doctype html><title>Issuer</title>{body}", ("Content-Type", "text/html")

    def _serve_authorize(self, asked):
        if (asked.get("response_type"), asked.get("code_challenge_method")) != ("code", "S256"):
            return 400, "only the code flow with PKCE is allowed"

        def link(name, **fields):
            query = urllib.parse.urlencode({**fields, "state": asked["state"]})
            return f'<p><a href="{html.escape(asked["redirect_uri"] + "?" + query)}">{name}</a>'

        def code(**changes):
            value = secrets.token_hex(8) + "+/="
            self.codes[value] = {**asked, "expires_in": 600, **changes}
            return value

        return self._page(link("Allow", code=code()) + link("Allow briefly", code=code(expires_in=2))
                          + link("Allow without tags", code=code(scope="openid"))
                          + link("Deny", error="access_denied", error_description="Tess said no."))

    def _serve_token(self, asked):
        by_code = asked.get("grant_type") == "authorization_code"
        grant = self.codes.pop(asked.get("code"), None) if by_code else \
            self.refresh_tokens.pop(asked.get("refresh_token"), None)
        if grant is None or asked.get("client_id") != grant["client_id"]:
            return self.as_json({"error": "invalid_grant"}, 400)
        if asked.get("client_secret") != (SECRET if grant["client_id"] == "confidential" else None):
            return self.as_json({"error": "invalid_client"}, 401)
        challenge = b64(hashlib.sha256(asked.get("code_verifier", "").encode()).digest())
        proof = (challenge, asked.get("redirect_uri"))
        if by_code and proof != (grant["code_challenge"], grant["redirect_uri"]):
            return self.as_json({"error": "invalid_grant"}, 400)
        refresh = secrets.token_hex(8)
        self.refresh_tokens[refresh] = grant
        # The token outlasts what expires_in says, so that no test depends on the machine's speed.
        return self.as_json({
            "token_type": "Bearer", "expires_in": grant["expires_in"], "refresh_token": refresh,
            "access_token": self.token(grant["scope"], lasts=600, aud=grant["audience"], jti=refresh),
            "id_token": self.token(None, lasts=600, aud=grant["client_id"], nonce=grant.get("nonce"))})

    def _serve_revoke(self, asked):
        self.refresh_tokens.pop(asked.get("token"), None)
        return self.as_json({})

    def _serve_logout(self, asked):
        return 302, "", ("Location", asked["post_logout_redirect_uri"])

    def _serve_portal(self, asked):
        token = self.token("mq.tag:monitoring", lasts=600, aud="portal", sub="paula")
        return self._page(f'<h1>Portal</h1><form method="post" action="{html.escape(asked.get("to", ""))}">'
                          f'<button name="access_token" value="{token}">Open the broker</button></form>')

    def _serve_mint(self, asked):
        return self.token("mq.tag:administrator", lasts=int(asked["lasts"]))

    def _serve_seen(self, _):
        return self.as_json([{"path": one.path, **one.fields} for one in list(self.service.asked)])
