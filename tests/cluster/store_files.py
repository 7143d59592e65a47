"""Changes the files of a stopped node's store, as failing hardware or a bug would."""

import re
import struct


def store_of(host):
    return host.lib / "mnesia" / host.node / "store"


def flip_bit(path, offset, bit=4):
    with path.open("r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1 << bit]))


def block_checksums(data):
    """Yields RocksDB's masked CRC-32C of the first byte, of the first two bytes, and so on."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
        value = crc ^ 0xFFFFFFFF
        yield struct.pack("<I", (value >> 15 | value << 17) + 0xA282EAD8 & 0xFFFFFFFF)


def rewrite_row(host, pattern, replacement):
    """Replaces bytes in the uncompressed blocks of small tables, with right checksums. Returns how often."""
    changed = 0
    for table in store_of(host).glob("*.sst"):
        data, start = bytearray(table.read_bytes()), 0
        if not (found := re.search(pattern, data, re.DOTALL)):
            continue
        end = 0
        while end < found.end():
            start = end + 4 if end else 0
            end = next(at for at, checksum in enumerate(block_checksums(data[start:]), start + 1)
                       if data[at:at + 4] == checksum)
        data[found.start():found.end()] = found.expand(replacement)
        *_, data[end:end + 4] = block_checksums(data[start:end])
        table.write_bytes(data)
        table.with_suffix(".sst.copy").unlink(missing_ok=True)
        changed += 1
    return changed


def data_only(entry):
    """A filter for an archive of a data folder, which keeps nothing of the machine or the moment."""
    entry.mtime, entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, 0, "", ""
    return None if entry.name.rpartition("/")[2] in ("LOCK", "HOLDER", "RESERVE") else entry
