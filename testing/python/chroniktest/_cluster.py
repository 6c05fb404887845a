"""The client of `chronik-server dev --test`."""

import contextlib
import importlib.metadata
import json
import os
import subprocess
import threading
from collections import deque
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Self

# The clusters of this process that are not closed, for the report of a failed test.
running: list["Cluster"] = []


class ClusterError(Exception):
    """A cluster did not start, or an operation on it failed."""


class Cluster:
    """A running cluster. It ends, and removes its data, with `close`, a `with` block or this process.

    Threads may share it. Its methods block, for at most a minute each. Where other
    tasks must go on meanwhile, call them through `asyncio.to_thread`.
    """

    bootstrap: str
    """The value for `bootstrap.servers`."""
    brokers: list[str]
    """Each node's host:port, in the order of their ids, which start at 1."""
    registry: str
    """The URL of the schema registry."""

    def __init__(
        self, nodes: int = 1, *, settings: Mapping[str, str | int | float] | None = None, on_disk: bool = False
    ) -> None:
        """Starts 1 to 9 nodes with these broker settings. Their data is in memory, or `on_disk`."""
        command = [str(_program()), "dev", "--test", f"--nodes={nodes}"]
        for name, value in (settings or {}).items():
            if isinstance(value, float) and value.is_integer():
                value = int(value)  # 1e6 is 1000000.0, which a setting for whole numbers refuses.
            command += ["-o", f"{name}={json.dumps(value) if isinstance(value, bool) else value}"]
        if on_disk:
            command.append("--on-disk")
        # In a session of its own, the server outlives a kill of our process group, and can remove its data.
        self._process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True
        )
        assert self._process.stdin and self._process.stdout
        self._input, self._output = self._process.stdin, self._process.stdout
        # Two locks, so that a request for the warnings can end the wait of another thread.
        self._writing, self._reading = threading.Lock(), threading.Lock()
        self._unanswered: deque[dict[str, Any]] = deque([{}])
        try:
            ready = self._answer(self._unanswered[0])
        except BaseException:
            self.close()
            raise
        self.bootstrap, self.brokers, self.registry = ready["bootstrap"], ready["brokers"], ready["registry"]
        running.append(self)

    def create_topic(self, topic: str, partitions: int = 1) -> None:
        """Creates a topic with a replica on each node, but at most three."""
        self._ask(op="create-topic", topic=topic, partitions=partitions)

    def leader(self, topic: str, partition: int = 0) -> int:
        """Returns the id of a partition's leader, and waits while no running node leads it."""
        return int(self._ask(op="leader", topic=topic, partition=partition)["leader"])

    def kill(self, *nodes: int) -> None:
        """Ends nodes at once, as kill -9 does."""
        self._ask(op="kill", nodes=nodes)

    def restart(self, *nodes: int) -> None:
        """Starts nodes on the data and ports that they had. Restart together those that a majority needs."""
        self._ask(op="restart", nodes=nodes)

    def partition(self, *nodes: int) -> None:
        """Cuts the network between these nodes and all others. Clients still reach both sides."""
        self._ask(op="partition", nodes=nodes)

    def heal(self) -> None:
        """Ends a partition of the network."""
        self._ask(op="heal")

    def warnings(self) -> list[str]:
        """Returns the warnings and errors that the nodes have logged since the last call."""
        return list(self._ask(op="warnings")["warnings"])

    def close(self) -> None:
        """Stops the cluster, and waits until its data is removed."""
        with contextlib.suppress(ValueError):
            running.remove(self)
        with contextlib.suppress(OSError):
            self._input.close()
        if os.name == "posix":
            self._process.terminate()  # A fork of this process would keep the input open.
        try:
            self._process.wait(60)
        finally:
            self._process.kill()
            self._output.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if error is not None and (text := report(self)):
            error.add_note(f"chronik's warnings:\n{text}")
        self.close()

    def _ask(self, **request: object) -> dict[str, Any]:
        line = json.dumps(request).encode() + b"\n"
        slot: dict[str, Any] = {}
        with self._writing:
            if self._input.closed:
                raise ClusterError("the cluster is closed")
            self._unanswered.append(slot)
            with contextlib.suppress(OSError):  # If the server has ended, its output says why.
                self._input.write(line)
                self._input.flush()
        return self._answer(slot)

    def _answer(self, slot: dict[str, Any]) -> dict[str, Any]:
        """Reads answers into the slots of their requests until this one has its own. A timeout may have left others."""
        message: deque[str] = deque(maxlen=1000)
        with self._reading:
            while not slot:
                if not (line := self._output.readline()):
                    text = f"chronik-server ended with status {self._process.wait()}\n{''.join(message)}"
                    raise ClusterError(text.strip())
                if line.startswith(b'{"') or line.strip() == b"{}":
                    self._unanswered.popleft().update(json.loads(line), answered=True)
                else:
                    message.append(line.decode(errors="replace"))
        if "error" in slot:
            raise ClusterError(slot["error"])
        return slot


def report(cluster: Cluster) -> str:
    """Returns the warnings for a failed test. It raises no error of the cluster, which would hide the test's own."""
    try:
        return "\n".join(cluster.warnings())
    except ClusterError as error:
        return str(error)


def _program() -> Path:
    """Finds this wheel's server. PATH may have another, or lack the virtual environment."""
    name = "chronik-server.exe" if os.name == "nt" else "chronik-server"
    recorded = [Path(file.locate()) for file in importlib.metadata.files("chroniktest") or [] if file.name == name]
    # The first is where `pip install --target` puts it, without recording that.
    for path in [Path(__file__).parent.parent / "bin" / name, *recorded]:
        if path.is_file():
            return path
    raise ClusterError(f"{name} is missing: install chroniktest's wheel for this platform again")
