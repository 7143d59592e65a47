"""A logout ends a session of the management page on every node."""

import http.client
import json

from harness import case, eq
from test_http import ALL, PLUGIN


def request(bed, host, method, path, cookie="", body=None):
    """Returns the status and the cookie that the answer sets."""
    with bed[host].network():
        link = http.client.HTTPConnection("127.0.0.1", 15672, timeout=60)
        link.connect()
    link.request(method, f"/api/{path}", body, {"cookie": cookie, "content-type": "application/json"})
    answer = link.getresponse()
    link.close()
    return answer.status, (answer.getheader("set-cookie") or "").split(";")[0]


@case(weight=10, env=PLUGIN, oracle=False)
def test_a_logout_holds_on_all_nodes_and_after_a_restart_or_says_that_it_may_not(bed):
    login = json.dumps({"username": "guest", "password": "guest"})
    ended, kept = (request(bed, "n1", "POST", "login", body=login)[1] for _ in range(2))

    def statuses(host):
        return [request(bed, host, "GET", "whoami", cookie)[0] for cookie in (ended, kept)]

    eq(request(bed, "n2", "DELETE", "login", ended)[0], 204)
    eq([statuses(host) for host in ALL], [[401, 200]] * 3)
    bed["n3"].kill()
    bed.start("n3")
    eq(statuses("n3"), [401, 200])

    for host in ("n2", "n3"):
        bed[host].kill()
    eq(request(bed, "n1", "DELETE", "login", kept), (503, kept.partition("=")[0] + "="))
