"""The script that the systemd timer and the Kubernetes CronJob run."""

import os

from harness import TOP, case, check, eq, shows

SCRIPT = TOP / "deploy" / "install" / "scheduled-backup"
OLD = [f"warren-2001010{day}T020000Z.bak" for day in (1, 2, 3)]


@case(2, joined=False, start=False, oracle=False, weight=4)
def test_scheduled_backup_deletes_old_files_only_after_a_good_one(bed):
    """The script runs on n2, which has no node, as the pod of the CronJob has none."""
    bed.start("n1")
    channel = bed.channel("n1", confirm=True)
    channel.queue_declare("orders", durable=True)
    channel.basic_publish("", "orders", "one")
    folder = bed["n2"].lib / "my backups"
    folder.mkdir()
    for name in (*OLD, "by-hand.bak"):
        (folder / name).touch()

    def run(code, **variables):
        settings = {"DIR": "/var/lib/rabbitmq/my backups", "KEEP": "2", "NODES": "rabbit@n2 rabbit@n1",
                    **variables}
        done = bed["n2"].run(SCRIPT, env={f"WARREN_BACKUP_{key}": value for key, value in settings.items()})
        eq(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    for keep in ("0", "-1", "many"):
        shows(run(1, KEEP=keep), "WARREN_BACKUP_KEEP must be a number")
    shows(run(1, DIR="/nowhere"), "/nowhere is not a folder")
    shows(run(1, NODES="rabbit@n2"), "the backup failed; all earlier backups are kept")
    eq(sorted(os.listdir(folder)), ["by-hand.bak", *OLD])

    run(0)
    *kept, new = sorted(os.listdir(folder))
    eq(kept, ["by-hand.bak", OLD[-1]])
    check(new not in OLD, "there is no new backup")
    shows(bed.ctl("n2", "backup", "list", f"my backups/{new}").text, "orders")
