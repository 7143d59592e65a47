"""The timers that tests change. A test may shorten or lengthen a timer, but it keeps the mechanism on."""

# With these timers, a node does not take a peer on a busy machine for a failed one, and a peer that was
# demoted for being slow may soon lead again.
STEADY = {"warren.suspect_min": 3000, "warren.fsync_transfer": 2000, "warren.status_timeout": 10000,
          "warren.demotion_period": 1000}
# A timer must stay below these settings, so a test that chooses one of them keeps the shipped timer.
BOUNDS = {"warren.suspect_min": ("suspect_max", "force_boot_wait", "replica_replace_after"),
          "warren.fsync_transfer": ("fsync_deadline",)}
# For a test of the error that ends the wait. The request is still repeated before it fails.
SHORT_OUTAGE_WAIT = "warren.outage_wait = 500\n"
# For a test that slows a node, and needs it as a leader afterwards.
SHORT_DEMOTION = "warren.demotion_period = 1000\n"
# For a test that places leaders itself, and may last longer than the shipped minute.
LATE_BALANCING = "warren.rebalance_after = 3600000\n"


def steady_conf(own_conf, other_release=False):
    """The lines for conf.d. They leave out the timers that the test's own configuration decides."""
    unknown = ("warren.demotion_period",) if other_release else ()
    return "".join(f"{key} = {value}\n" for key, value in STEADY.items()
                   if key not in unknown
                   and not any(name in own_conf for name in (key, *BOUNDS.get(key, ()))))
