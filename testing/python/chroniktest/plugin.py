"""The pytest plugin, which pytest loads by itself."""

from collections.abc import Generator, Iterator
from typing import Any

import pytest

from ._cluster import Cluster, report, running


@pytest.fixture
def chronik(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new cluster for this test: one node, or what `@pytest.mark.chronik(nodes=3, settings={...})` says."""
    options: dict[str, Any] = {}
    for marker in request.node.iter_markers("chronik"):  # The closest comes first, and wins.
        options = _options(*marker.args, **marker.kwargs) | options
        options["settings"] = {**(marker.kwargs.get("settings") or {}), **(options.get("settings") or {})}
    with Cluster(**options) as cluster:
        yield cluster


def _options(nodes: int | None = None, **others: object) -> dict[str, Any]:
    return others if nodes is None else {"nodes": nodes, **others}


@pytest.fixture(scope="session")
def chronik_session() -> Iterator[Cluster]:
    """One node for the session, or for each worker of xdist. To set it up, override it in conftest.py."""
    with Cluster() as cluster:
        yield cluster


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "chronik(nodes=1, settings={}, on_disk=False): sets up the fixture chronik")


def pytest_runtest_setup(item: pytest.Item) -> None:
    fixtures = getattr(item, "fixturenames", ())
    if item.get_closest_marker("chronik") and "chronik_session" in fixtures and "chronik" not in fixtures:
        pytest.fail("the marker chronik does not set up chronik_session: override that in conftest.py", pytrace=False)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    result = yield
    if result.failed:
        for cluster in running.copy():
            if text := report(cluster):
                result.sections.append((f"chronik's warnings ({cluster.bootstrap})", text))
    return result
