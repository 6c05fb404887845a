import os
import signal
from pathlib import Path

import pytest
from chroniktest import Cluster


@pytest.mark.chronik(nodes=3, on_disk=True)
def test_hangs(chronik: Cluster) -> None:
    Path(os.environ["PID_FILE"]).write_text(f"{os.getpid()}\n")
    signal.pause()
