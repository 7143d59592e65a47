"""A certificate authority that issues certificates and revocation lists with the openssl tool."""

import pathlib
import subprocess
import time

SETTINGS = """[ca]
default_ca = own
[own]
database = index
default_md = sha256
new_certs_dir = .
rand_serial = yes
policy = any
[any]
commonName = supplied
[delta]
database = empty
default_md = sha256
crl_extensions = of_delta
[of_delta]
2.5.29.27 = critical,ASN1:INTEGER:1
[leaf]
subjectAltName = DNS:localhost
crlDistributionPoints = URI:file:///unused
[authority]
basicConstraints = critical,CA:TRUE
keyUsage = keyCertSign,cRLSign
crlDistributionPoints = URI:file:///unused
"""
NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")


class Authority:
    """Its certificate is `ca.pem` in `folder`. Without `parent`, it is a root."""

    def __init__(self, folder: pathlib.Path, parent: "Authority | None" = None) -> None:
        self.folder, self.parent = folder, parent
        folder.mkdir(parents=True)
        for name in ("index", "empty"):
            (folder / name).write_text("")
        (folder / "ca.cnf").write_text(SETTINGS)
        if parent:
            parent.issue(folder.name, "authority")
            for ending in ("pem", "key"):
                (folder / f"ca.{ending}").write_bytes(parent.read(f"{folder.name}.{ending}"))
        else:
            self.openssl("req", "-x509", *NEW_KEY, "-keyout", "ca.key", "-out", "ca.pem", "-days", "2",
                         "-subj", f"/CN={folder.name}", "-addext", "keyUsage=keyCertSign,cRLSign")

    def openssl(self, *words: str) -> bytes:
        return subprocess.run(["openssl", *words], cwd=self.folder, check=True, capture_output=True).stdout

    def read(self, name: str) -> bytes:
        return (self.folder / name).read_bytes()

    def run_ca(self, *words: str) -> None:
        self.openssl("ca", "-config", "ca.cnf", "-cert", "ca.pem", "-keyfile", "ca.key", *words)

    def issue(self, name: str, kind: str = "leaf", ends: float | None = None) -> None:
        """Writes `name`.key, and `name`.pem with the certificate and that of an intermediate authority."""
        self.openssl("req", *NEW_KEY, "-keyout", f"{name}.key", "-out", "request", "-subj", f"/CN={name}")
        end = time.strftime("%y%m%d%H%M%SZ", time.gmtime(ends or time.time() + 2 * 86400))
        self.run_ca("-batch", "-notext", "-in", "request", "-out", "issued", "-enddate", end,
                    "-extensions", kind)
        own = self.read("issued")
        (self.folder / f"{name}.pem").write_bytes(own + self.read("ca.pem") * bool(self.parent))

    def revoke(self, name: str) -> None:
        self.run_ca("-revoke", f"{name}.pem")

    def publish(self, folder: pathlib.Path, is_outdated: bool = False, form: str = "PEM") -> pathlib.Path:
        """Puts the revocation list into `folder` at once, under the name that `openssl rehash` gives it."""
        times = ("-crl_lastupdate", "20200101000000Z", "-crl_nextupdate", "20200102000000Z")
        self.run_ca("-gencrl", "-out", "list", *(times if is_outdated else ("-crldays", "1")))
        folder.mkdir(exist_ok=True)
        (folder / ".new").write_bytes(self.openssl("crl", "-in", "list", "-outform", form))
        name = self.openssl("crl", "-in", "list", "-noout", "-hash").decode().strip()
        return (folder / ".new").replace(folder / f"{name}.r0")

    def publish_empty_delta(self, folder: pathlib.Path) -> None:
        self.run_ca("-name", "delta", "-gencrl", "-crldays", "1", "-out", str(folder / "0-delta.crl"))
