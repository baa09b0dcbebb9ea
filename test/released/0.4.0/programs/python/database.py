"""The shop's connections to its database. Like the pool of asyncpg, it works in only one event loop."""

import asyncio
import sqlite3


class Pool:
    def __init__(self, path: str, size: int = 4) -> None:
        self._free: asyncio.Queue[sqlite3.Connection] = asyncio.Queue()
        for _ in range(size):
            connection = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
            connection.row_factory = sqlite3.Row
            self._free.put_nowait(connection)
        connection.execute("CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, total INT, refunded_by TEXT)")
        connection.execute("INSERT OR IGNORE INTO orders VALUES (1042, 30, NULL)")

    async def execute(self, sql: str, *values: object) -> list[sqlite3.Row]:
        connection = await self._free.get()
        try:
            return await asyncio.to_thread(lambda: connection.execute(sql, values).fetchall())
        finally:
            self._free.put_nowait(connection)
