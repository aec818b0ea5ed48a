"""Reads and writes ANSI/NIST-ITL with the independent library `nistitl`, for the tests of this crate."""

import json
import sys
from typing import Any

import nistitl  # type: ignore


def read(content: bytes) -> list[dict[str, Any]]:
    """Each record's type, with the subfields of its fields and its image in hexadecimal if it is of type 1, 2 or 10."""
    message = nistitl.Message()
    message.parse(content)
    records = []
    for record in message:
        found: dict[str, Any] = {"type": record.type}
        for field in record._fields if record.type in (1, 2, 10) else []:
            found[str(field.tag)] = field.value.hex() if field.tag == 999 else field.value
        records.append(found)
    return records


def write(image: bytes) -> bytes:
    """A person with a face and a fingerprint."""
    message = nistitl.Message()
    message.TOT = "CAR"
    message[0].ORI, message[0].TCN, message[0].DAT = "WVFBI0000", "TCN0000001", "20300102"
    text, face, finger = nistitl.AsciiRecord(2), nistitl.AsciiRecord(10), nistitl.BinaryRecord(4)
    text.IDC, face.IDC, finger.IDC = 0, 1, 2
    text += nistitl.Field(2, 14, "123456AB7")
    text += nistitl.Field(2, 18, "MUÑOZ,IVO JOSE")
    dates = nistitl.Field(2, 22)
    dates.add_subfields(nistitl.SubField("19700102"), nistitl.SubField("19710000"))
    text += dates
    face += nistitl.Field(10, 3, "FACE")
    face += nistitl.Field(10, 11, "PNG")
    face += nistitl.BinaryField(10, 999, image)
    finger.value = b"\x1c\x1d" * 20
    for record in (text, finger, face):
        message += record
    return bytes(message.NIST)


if sys.argv[1] == "read":
    json.dump(read(sys.stdin.buffer.read()), sys.stdout)
else:
    sys.stdout.buffer.write(write(sys.stdin.buffer.read()))
