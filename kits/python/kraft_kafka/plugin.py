"""The fixture `kafka` for pytest."""

import pytest

from kraft_kafka import Kafka


def pytest_configure(config):
    config.addinivalue_line("markers",
                            "kafka(topics, combined, config, fixture, report, chaos, strict, schemas): "
                            "the cluster of the fixture `kafka`")


@pytest.fixture
def kafka(request):
    """A cluster for this test. Afterwards the test fails if the cluster has lost an acknowledged record."""
    marker = request.node.get_closest_marker("kafka")
    cluster = Kafka(*marker.args, **marker.kwargs) if marker else Kafka()
    try:
        yield cluster
        cluster.conclude()
    finally:
        cluster.stop()
