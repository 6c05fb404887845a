import pytest
from chroniktest import Cluster


@pytest.mark.timeout(1, func_only=True)
def test_times_out(chronik_session: Cluster) -> None:
    chronik_session.heal()
    chronik_session.leader("typo")


def test_next(chronik_session: Cluster) -> None:
    chronik_session.create_topic("orders")
    pytest.fail(f"the next test has node {chronik_session.leader('orders')}")
