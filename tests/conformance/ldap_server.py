"""LDAP servers on loopback: OpenLDAP's slapd with a small directory, and one that misbehaves."""

import socket
import subprocess
import threading

from harness import until
from servers import command, unpacked
from transports import certify

BASE = "dc=example,dc=com"
PEOPLE, GROUPS = f"ou=people,{BASE}", f"ou=groups,{BASE}"
PASSWORD = "directory-pw"
AWKWARD = "Doe, J. (*)+ü"

CONFIG = """\
include "{root}/etc/ldap/schema/core.schema"
modulepath "{root}/usr/lib/ldap"
moduleload back_mdb.so
TLSCACertificateFile {folder}/ca.pem
TLSCertificateFile {folder}/server.pem
TLSCertificateKeyFile {folder}/server.key
database mdb
dbnosync
suffix "{base}"
directory {folder}
access to attrs=userPassword by anonymous auth
access to * by users read
"""


def _person(name, surname, rdn=None):
    return (f"dn: cn={rdn or name},{PEOPLE}\nobjectClass: person\ncn: {name}\nsn: {surname}\n"
            f"description: staff\ndescription: ^{surname}-\nuserPassword: {PASSWORD}\n")


def _group(name, *members):
    return (f"dn: cn={name},{GROUPS}\nobjectClass: groupOfNames\ncn: {name}\n"
            + "".join(f"member: {member}\n" for member in members))


def _entries():
    escaped = AWKWARD.replace(",", "\\,").replace("+", "\\+")
    return "\n".join([
        f"dn: {BASE}\nobjectClass: dcObject\nobjectClass: organization\no: example\ndc: example\n",
        f"dn: {PEOPLE}\nobjectClass: organizationalUnit\nou: people\n",
        f"dn: {GROUPS}\nobjectClass: organizationalUnit\nou: groups\n",
        _person("alice", "smith"), _person("bob", "jones"), _person("service", "service"),
        _person(AWKWARD, AWKWARD, escaped),
        _group("admins", f"cn=alice,{PEOPLE}"),
        _group("staff", f"cn=alice,{PEOPLE}", f"cn=bob,{PEOPLE}"), _group("cooks", f"cn=bob,{PEOPLE}"),
        _group("/-users", f"cn=admins,{GROUPS}", f"cn={escaped},{PEOPLE}")])


class Slapd:
    """Serves LDAP with StartTLS on `port` and LDAPS on `tls_port`. Only bound users may search."""

    def __init__(self, folder, port, tls_port, settings=""):
        self.folder, self.port, self.tls_port, self.process = folder, port, tls_port, None
        folder.mkdir()
        certify(folder, "ca", "/CN=ca")
        certify(folder, "server", "/CN=server", "DNS:directory.test")
        config = CONFIG.format(root=unpacked("slapd"), folder=folder, base=BASE)
        (folder / "slapd.conf").write_text(settings + config)
        subprocess.run([*command("slapd", "slapadd"), "-f", folder / "slapd.conf"], input=_entries().encode(),
                       check=True, capture_output=True)
        self.start()

    def start(self):
        urls = f"ldap://127.0.0.1:{self.port} ldaps://127.0.0.1:{self.tls_port}"
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                [*command("slapd"), "-f", self.folder / "slapd.conf", "-h", urls, "-d", "256"],
                stdout=log, stderr=log)
        until(self._listens, "slapd listens")

    def _listens(self):
        assert self.process.poll() is None, self.log_text()
        with socket.socket() as plain, socket.socket() as secure:
            return (plain.connect_ex(("127.0.0.1", self.port)) == 0
                    and secure.connect_ex(("127.0.0.1", self.tls_port)) == 0)

    def stop(self):
        self.process.kill()
        self.process.wait()

    def log_text(self):
        return (self.folder / "log").read_text(errors="replace")


class BrokenServer:
    """Answers the first request of each connection with `answer`, and keeps the connection open."""

    def __init__(self, host, port, answer=b""):
        self.answer, self.connections = answer, []
        self.listener = socket.create_server((host, port))
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while True:
            try:
                connection, _ = self.listener.accept()
            except OSError:
                return
            try:
                connection.recv(4096)
                answer = self.answer
                self.connections.append(connection)
                connection.sendall(answer)
            except OSError:
                connection.close()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        for one in (self.listener, *self.connections):
            one.close()
