"""The recipes of docs/operate/backup.md that use `rabbitmqctl backup`."""

import shutil

from harness import case, eq, shows
from test_recipes import BODIES, fill, follow, has_messages


@case(names=("a",), weight=3)
def test_backup_and_the_bad_night(bed):
    fill(bed, "a")
    shows(follow(bed, "operate/backup.md", "Make a backup"), "The file is intact", "^/\torders\tclassic\t3\t")
    shows(follow(bed, "operate/backup.md", "Back up a stopped node"), "3 messages of 1 queue")
    bed.ctl("a", "purge_queue", "orders")
    follow(bed, "operate/backup.md", "Restore one queue beside")
    eq(bed.drain("a", "orders"), [])
    shows(follow(bed, "operate/backup.md", "Move restored messages back"), "^Moved 3 messages")
    eq(bed.drain("a", "orders"), BODIES)
    bed["a"].kill()
    shutil.rmtree(bed["a"].lib / "mnesia")
    bed.start("a")
    shows(follow(bed, "operate/backup.md", "Restore a lost cluster"), "^orders\t3$")
    has_messages(bed, "a")
