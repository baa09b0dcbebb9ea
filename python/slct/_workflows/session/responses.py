"""Reads a response from the bytes of a connection, without I/O: by HTTP/1.1, or as protocol/http/connection.ts says."""

import json

HEAD_BYTES_MAX = 64 * 1024


class ResponseReader:
    """Raises ValueError for bytes that are no response."""

    def __init__(self) -> None:
        # It is 0 until the head is complete.
        self.status = 0
        self.headers: dict[str, str] = {}
        self.is_complete = False
        self._buffer = bytearray()
        self._is_chunked = False
        # The bytes that are missing of the body or the chunk. None if the body ends with the connection.
        self._left: int | None = None
        self._is_in_trailer = False

    @property
    def ends_with_connection(self) -> bool:
        return self.status > 0 and self._left is None

    def feed(self, data: bytes) -> bytes:
        """Returns the part of the body that is in `data`."""
        self._buffer += data
        while not self.status:
            if not self._read_head():
                return b""
        if self._is_chunked:
            return self._read_chunks()
        body = self._take(len(self._buffer))
        self.is_complete = self._left == 0
        return body

    def _read_head(self) -> bool:
        if (end := self._buffer.find(b"\r\n\r\n")) < 0:
            if len(self._buffer) > HEAD_BYTES_MAX:
                raise ValueError("the head of the response is too long")
            return False
        first, *lines = self._buffer[:end].decode("latin-1").split("\r\n")
        del self._buffer[: end + 4]
        if not first.startswith("HTTP/1."):
            raise ValueError("the response is not HTTP/1.1")
        if (status := int(first[9:12])) < 200 and status != 101:
            return True
        self.status = status
        self.headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
        if first.startswith("HTTP/1.0"):
            self.headers["connection"] = "close"
        if status in (101, 204, 304):
            self._left = 0
        elif "chunked" in self.headers.get("transfer-encoding", "").lower():
            self._is_chunked, self._left = True, 0
        elif "content-length" in self.headers:
            self._left = _size(self.headers["content-length"], 10)
        return True

    def _read_chunks(self) -> bytes:
        parts = []
        while self._buffer and not self.is_complete:
            if self._left:
                parts.append(self._take(len(self._buffer)))
                continue
            if (end := self._buffer.find(b"\r\n")) < 0:
                if len(self._buffer) > HEAD_BYTES_MAX:
                    raise ValueError("the size of a chunk is too long")
                break
            line = self._buffer[:end].decode("latin-1")
            del self._buffer[: end + 2]
            if self._is_in_trailer:
                self.is_complete = not line
            elif line:
                self._left = _size(line.partition(";")[0], 16)
                self._is_in_trailer = self._left == 0
        return b"".join(parts)

    def _take(self, most: int) -> bytes:
        count = most if self._left is None else min(most, self._left)
        part = bytes(self._buffer[:count])
        del self._buffer[:count]
        if self._left is not None:
            self._left -= count
        return part


class PartReader(ResponseReader):
    """Reads the response to the only request of an upgraded connection. Its parts are the body of a success."""

    def __init__(self) -> None:
        super().__init__()
        self._is_last = False

    def feed(self, data: bytes) -> bytes:
        self._buffer += data
        parts = []
        while self._buffer and not self.is_complete:
            if self._left:
                parts.append(self._take(len(self._buffer)))
            elif not self._read_head():
                break
            self.is_complete = self._is_last and not self._left
        return b"".join(parts)

    def _read_head(self) -> bool:
        if (end := self._buffer.find(b"\n")) < 0:
            if len(self._buffer) > HEAD_BYTES_MAX:
                raise ValueError("the head of a message is too long")
            return False
        head = json.loads(self._buffer[:end].decode())
        del self._buffer[: end + 1]
        self._left = _size(str(head[0]), 10)
        if head[1] == "response":
            self.status, self.headers, self._is_last = int(head[3]), dict(head[4]), True
        return True


def _size(text: str, base: int) -> int:
    if (size := int(text, base)) < 0:
        raise ValueError("a size is negative")
    return size
