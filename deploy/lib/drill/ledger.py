"""What was sent, confirmed and delivered, message by message: the book that losses are read from.

Every body is used once and says who sent it, and its number. A stream is one publisher; a page is one fault.
Owner: load.py; tests/cluster may use it.
"""

import bisect
import threading

CONFIRMED, SEEN, EXCUSED = 1, 2, 4


class Page:
    """The records of one fault: the messages sent and the deliveries seen while it lasted."""

    def __init__(self, starts: dict[str, int]) -> None:
        self.starts = starts  # {stream: number of its first message here}
        self.twice = 0        # delivered again without the mark `redelivered`
        self.marked = 0       # delivered again with it
        self.disorder: list[tuple[Stream, int]] = []  # (stream, number) delivered after a later one


class Stream:
    """One publisher's messages: a state byte for each, and the number at which each channel began."""

    def __init__(self, ledger: "Ledger", name: str) -> None:
        self.ledger, self.name, self.state = ledger, name, bytearray()
        self.channels: list[int] = []
        self.newest = -1  # delivered for the first time, as far as the broker knows

    def new_channel(self) -> None:
        """Order is promised within a channel only."""
        self.channels.append(len(self.state))

    def send(self) -> tuple[int, str]:
        """The body of the next message, and its number."""
        self.state.append(0)
        number = len(self.state) - 1
        return number, f"{self.ledger.name} {self.name} {number}"

    def confirm(self, number: int) -> None:
        with self.ledger.lock:
            self.state[number] |= CONFIRMED

    def same_channel(self, one: int, other: int) -> bool:
        return bisect.bisect_right(self.channels, one) == bisect.bisect_right(self.channels, other)

    def lost(self, start: int = 0, end: int | None = None, excused: bool = False) -> list[int]:
        """The numbers of the messages that were confirmed but never delivered."""
        wanted = CONFIRMED | (EXCUSED if excused else 0)
        return [number for number, state in enumerate(self.state[start:end], start) if state == wanted]


class Ledger:
    def __init__(self, name: str) -> None:
        self.name, self.lock = name, threading.Lock()
        self.streams: dict[str, Stream] = {}
        self.strange = 0  # delivered bodies that no publisher sent
        self.pages = [Page({})]

    def stream(self, name: str) -> Stream:
        self.streams[name] = Stream(self, name)
        return self.streams[name]

    def turn(self) -> Page:
        """Starts a new page, which records everything from now on."""
        with self.lock:
            self.pages.append(Page({name: len(stream.state) for name, stream in self.streams.items()}))
            return self.pages[-1]

    def deliver(self, body: bytes, redelivered: bool, is_ordered: bool = True) -> None:
        """Records a delivery to a consumer. Deliveries to competing consumers have no order."""
        ledger, _, rest = body.decode(errors="replace").rstrip().partition(" ")
        name, _, digits = rest.partition(" ")
        with self.lock:
            stream, page = self.streams.get(name), self.pages[-1]
            if ledger != self.name or not stream or not digits.isdigit() or int(digits) >= len(stream.state):
                self.strange += 1
                return
            number = int(digits)
            if stream.state[number] & SEEN:
                page.marked += redelivered
                page.twice += not redelivered
                return
            stream.state[number] |= SEEN
            if not is_ordered:
                return
            if redelivered:
                return  # it takes its old place in the queue, behind whatever went out meanwhile
            if number < stream.newest and stream.same_channel(number, stream.newest):
                page.disorder.append((stream, number))
            stream.newest = max(stream.newest, number)

    def excuse(self, numbers: dict[str, range]) -> None:
        """Marks messages that were within a standby's lag when its primary was lost."""
        with self.lock:
            for name, some in numbers.items():
                for number in some:
                    self.streams[name].state[number] |= EXCUSED

    # -- reading ---------------------------------------------------------------------------------------

    def sent(self) -> dict[str, int]:
        """The number of messages that each publisher has sent."""
        return {name: len(stream.state) for name, stream in self.streams.items()}

    def settled(self) -> dict[str, int]:
        """The same without each publisher's last message, which may still wait for its confirm."""
        return {name: max(count - 1, 0) for name, count in self.sent().items()}

    def lost(self, page: Page | None = None, excused: bool = False) -> list[tuple[str, int]]:
        """[(stream, number)] of the confirmed but undelivered messages, of one page or of all."""
        with self.lock:
            following = self.pages[self.pages.index(page) + 1:][:1] if page else []
            ends = following[0].starts if following else {}
            return [(stream.name, number) for name, stream in self.streams.items()
                    for number in stream.lost(page.starts.get(name, 0) if page else 0, ends.get(name),
                                              excused)]

    def disordered(self, page: Page) -> int:
        """The number of confirmed messages delivered out of order. Refused messages do not count."""
        with self.lock:
            return sum(bool(stream.state[number] & CONFIRMED) for stream, number in page.disorder)

    def confirmed(self) -> int:
        """How many were confirmed in all."""
        with self.lock:
            return sum(sum(state & CONFIRMED for state in stream.state) for stream in self.streams.values())
