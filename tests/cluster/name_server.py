"""Replaces the /etc/hosts of a bed with a name server that a test can slow down or silence."""

import contextlib
import select
import socket
import struct
import threading

TYPE_A, NO_SUCH_NAME = 1, 3


class NameServer:
    """It listens on the loopback interface of each host. `delay` is in seconds; None means no answer."""

    def __init__(self, bed, delay=0):
        self.delay, self.names = delay, {host.name: [host.address] for host in bed}
        self._sockets, self._ended = [], threading.Event()
        for host in bed:
            with host.network():
                self._sockets.append(socket.socket(type=socket.SOCK_DGRAM))
            self._sockets[-1].bind(("127.0.0.1", 53))
            bed.shell(host.name, "cd /etc && rm -f resolv.conf && echo 'hosts: files dns' > nsswitch.conf && "
                                 "printf 'nameserver 127.0.0.1\\noptions timeout:30 attempts:5\\n' "
                                 "> resolv.conf && echo 127.0.0.1 localhost > hosts")
        bed.on_end(self._ended.set)
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while not self._ended.is_set():
            for ready in select.select(self._sockets, [], [], 0.2)[0]:
                query, client = ready.recvfrom(512)
                if (delay := self.delay) is not None:
                    threading.Timer(delay, self._answer, (ready, query, client)).start()
        for each in self._sockets:
            each.close()

    def _answer(self, through, query, client):
        name, _, rest = query[12:].partition(b"\0")
        addresses = self.names.get(name[1:].decode())
        records = [b"\xc0\x0c" + struct.pack("!HHIH4s", TYPE_A, 1, 0, 4, socket.inet_aton(address))
                   for address in addresses or () if rest[1] == TYPE_A]
        header = struct.pack("!2sHHH4x", query, 0x8580 + (0 if addresses else NO_SUCH_NAME), 1, len(records))
        with contextlib.suppress(OSError):
            through.sendto(header + name + b"\0" + rest[:4] + b"".join(records), client)
