"""The steady timers, with which a node does not take a peer on a busy machine for a sick one."""

STEADY = {"warren.suspect_min": 3000, "warren.fsync_transfer": 2000, "warren.status_timeout": 10000,
          "warren.demotion_period": 0}
# A timer must stay below these settings, so a test that chooses one of them keeps the shipped timer.
BOUNDS = {"warren.suspect_min": ("suspect_max", "force_boot_wait", "replica_replace_after"),
          "warren.fsync_transfer": ("fsync_deadline",)}
# With this line, a request that meets an outage gets at once the error that it would get after its wait.
NO_OUTAGE_WAIT = "warren.outage_wait = 0\n"


def steady_conf(own_conf, other_release=False):
    """The lines for conf.d. They leave out the timers that the test's own configuration decides."""
    unknown = ("warren.demotion_period",) if other_release else ()
    return "".join(f"{key} = {value}\n" for key, value in STEADY.items()
                   if key not in unknown
                   and not any(name in own_conf for name in (key, *BOUNDS.get(key, ()))))
