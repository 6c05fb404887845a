"""The pytest plugin, which pytest loads by itself."""

from collections.abc import Generator, Iterator

import pytest

from ._cluster import Cluster, report, running


@pytest.fixture
def chronik(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new cluster for this test: one node, or what `@pytest.mark.chronik(nodes=3, settings={...})` says."""
    marker = request.node.get_closest_marker("chronik")
    with Cluster(*marker.args, **marker.kwargs) if marker else Cluster() as cluster:
        yield cluster


@pytest.fixture(scope="session")
def chronik_session() -> Iterator[Cluster]:
    """One node for the session, or for each worker of xdist. For more, yield a `Cluster` from your own fixture."""
    with Cluster() as cluster:
        yield cluster


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "chronik(nodes=1, settings={}, on_disk=False): sets up the fixture chronik")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    result = yield
    if result.failed:
        for cluster in running.copy():
            if text := report(cluster):
                result.sections.append((f"chronik's warnings ({cluster.bootstrap})", text))
    return result
