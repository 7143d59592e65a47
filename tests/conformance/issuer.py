"""An OpenID Connect issuer on loopback: HTTPS, discovery, a key set, and keys that rotate."""

import json
import subprocess
import threading

from auth_server import WebService
from tokens import Issuer, b64

DISCOVERY = "/realm/.well-known/openid-configuration"
KEYS = "/realm/keys"

_making = threading.Lock()


class HttpsIssuer(Issuer):
    """Publishes the keys of `Issuer`. A subclass may extend `metadata` and `answer`.

    `published` maps each key id to the name of a key, or to a JSON web key. While `fault` is set,
    it answers every request in the issuer's place."""

    def __init__(self, folder):
        super().__init__(folder)
        self.certificate = self.folder / "https.pem"
        with _making:
            if not self.certificate.exists():
                subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                                "ec_paramgen_curve:P-256", "-nodes", "-days", "90", "-subj", "/CN=issuer",
                                "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost",
                                "-keyout", self.folder / "https.key", "-out", self.certificate],
                               check=True, capture_output=True)
        self.published, self.fault, self._web_keys = {"good": "good"}, None, {}
        self.service = WebService(lambda request: (self.fault or self.answer)(request), self.folder / "https")
        self.url = f"{self.service.url}/realm"

    def close(self):
        self.service.close()

    def config(self):
        """rabbitmq.conf of a node that fetches the keys, and has its own users behind them."""
        return ("auth_backends.1 = rabbit_auth_backend_oauth2\nauth_backends.2 = internal\n"
                "auth_oauth2.resource_server_id = mq\n" + self.provider("auth_oauth2"))

    def provider(self, prefix):
        return f"{prefix}.issuer = {self.url}\n{prefix}.https.cacertfile = {self.certificate}\n"

    def fetches(self):
        """How often the key set was asked for."""
        return sum(request.path == KEYS for request in self.service.asked)

    def metadata(self):
        return {"issuer": self.url, "jwks_uri": self.service.url + KEYS}

    def answer(self, request):
        if request.path == DISCOVERY:
            return self.as_json(self.metadata())
        if request.path == KEYS:
            return self.as_json({"keys": [{**(self.web_key(key) if isinstance(key, str) else key), "kid": kid}
                                          for kid, key in self.published.items()]})
        return 404, "not found"

    @staticmethod
    def as_json(value, status=200):
        return (status, json.dumps(value), ("Content-Type", "application/json"),
                ("Access-Control-Allow-Origin", "*"))

    def web_key(self, name):
        """The public half of a key as a JSON web key."""
        if name not in self._web_keys:
            der = self._openssl("pkey", "-pubin", "-in", self.folder / f"{name}.pem", "-outform", "DER")
            # The DER form ends with the point of a P-256 key, or with the modulus and the exponent 65537.
            self._web_keys[name] = (
                {"kty": "EC", "crv": "P-256", "x": b64(der[-64:-32]), "y": b64(der[-32:])}
                if name == "curve" else
                {"kty": "RSA", "use": "sig", "alg": "RS256", "n": b64(der[-261:-5]), "e": b64(der[-3:])})
        return self._web_keys[name]
