"""The wills of many MQTT devices whose node is killed."""

import concurrent.futures
import resource
import time

from harness import case, eq, until
from test_mqtt_failover import PLUGIN, Device, await_all_copies

GRACE_S = 10


@case(oracle=False, weight=30, env=PLUGIN, long=True, alone=True)
def test_half_of_1000_devices_reconnect_and_the_others_leave_their_wills(bed):
    """On a slow machine a device may come back too late. Its will may then be published, but only once."""
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most_files, 65536), most_files))
    watcher = Device(bed, "n2", "watcher").subscribe("wills", 1)
    await_all_copies(bed)

    def connect(number, host):
        """Returns the time of the CONNACK. Half of the sessions are persistent."""
        clean = number % 4 < 2
        device = Device(bed, host, f"device{number}", clean=clean, will=str(number))
        eq(device.present, not clean and host != "n1", f"the session of device {number}")
        return time.monotonic()

    back, lost = range(0, 1000, 2), range(1, 1000, 2)
    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        list(pool.map(connect, range(1000), ["n1"] * 1000))
        killed = time.monotonic()
        bed["n1"].kill()
        times = list(pool.map(connect, back, (["n2"] * 2 + ["n3"] * 2) * 125))
    late = {number for number, connected in zip(back, times) if connected - killed >= GRACE_S}
    print(f"the last device was back after {max(times) - killed:.1f} s; {len(late)} were late")
    wills, missing = [], set(lost)
    while missing:
        wills.append(int(watcher.take()))
        missing.discard(wills[-1])
    bed.start("n1")
    until(lambda: sum(bool(row["will_topic"]) for row in bed.rows("n1", "list_mqtt_sessions")) == len(back),
          "only the connected devices have a will", 60)
    Device(bed, "n1", "last", clean=True).publish("wills", "the end")
    wills += map(int, iter(watcher.take, "the end"))
    eq(len(wills), len(set(wills)), "each will is published once")
    eq(set(wills) - set(lost) - late, set(), "the wills of devices that were back in time")
