import pytest
from chroniktest import Cluster


@pytest.mark.chronik(settings={"num.partitions": "many"})
def test_start(chronik: Cluster) -> None:
    pass


@pytest.mark.chronik(nodes=3)
def test_passes(chronik: Cluster) -> None:
    chronik.kill(1)


@pytest.mark.chronik(nodes=3)
def test_fixture(chronik: Cluster) -> None:
    chronik.kill(2)
    pytest.fail("on purpose")


@pytest.mark.chronik(nodes=3)
def test_marker(chronik_session: Cluster) -> None:
    pass


def test_block() -> None:
    with Cluster(3) as cluster:
        cluster.kill(3)
        raise RuntimeError("on purpose")
