"""The pages of docs/start on users, the management page and two hosts, typed in their order.

The hosts have other addresses than the page. They have no systemd, so `hostname` stands for `hostnamectl`.
"""

import re

from harness import TOP, case, eq, shows
from test_recipes import fill, follow, has_messages, steps_of, type_steps

DISC, RAM = "centos7", "centos72"
LOG_IN = """import base64, http.client
page = http.client.HTTPConnection("centos7", 15672)
page.request("GET", "/api/whoami",
             headers={"Authorization": b"Basic " + base64.b64encode(b"kevin:a-good-password")})
print(page.getresponse().read())"""


def replaced(steps, replacements):
    for old, new in replacements.items():
        steps = [(host, commands.replace(old, new)) for host, commands in steps]
    return steps


def type_page(bed, page):
    blocks = re.findall(r"^```sh\n(.*?)^```$", (TOP / "docs" / page).read_text(), re.M | re.S)
    return type_steps(bed, [(DISC, block) for block in blocks])


@case(names=(DISC, RAM), joined=False, start=False, cookie="", weight=6)
def test_a_newcomer_gets_a_user_the_page_and_a_cluster(bed):
    for host in (DISC, RAM):
        bed.shell(host, "hostname unnamed && echo 127.0.0.1 localhost > /etc/hosts")
    type_steps(bed, replaced(steps_of("start/two-hosts.md", "1. "), {
        "hostnamectl set-hostname": "hostname",
        "192.168.56.102": bed[DISC].address, "192.168.56.101": bed[RAM].address}))
    bed.start(DISC, RAM)

    shows(type_page(bed, "start/users.md"), r"^kevin\t\[administrator\]$")
    type_page(bed, "start/page.md")
    shows(bed[RAM].run("/usr/bin/python3", "-c", LOG_IN).stdout, "administrator")
    fill(bed, DISC)

    show_cookie, set_cookie = steps_of("start/two-hosts.md", "2. ")
    type_steps(bed, replaced([set_cookie], {"COOKIE": type_steps(bed, [show_cookie]).strip()}))
    shows(follow(bed, "start/two-hosts.md", "3. "),
          f"^Disk Nodes\n\nrabbit@{DISC}\n\nRAM Nodes\n\nrabbit@{RAM}$")
    bed.until_running((DISC, RAM), (DISC, RAM))
    eq(bed.rows(RAM, "list_user_permissions", "kevin")[0]["read"], ".*")
    has_messages(bed, RAM)
