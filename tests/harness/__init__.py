"""Starts kraft and Apache Kafka for the scripts in `tests`.

    with Kraft({"num.partitions": 3}, brokers=[1, 2, 3]) as cluster:    # or ApacheKafka(...)
        cluster.kraft("topics", "create", "orders")
        cluster.stop(2)

`Kraft` and `ApacheKafka` are nodes that the script starts and stops, from the same properties. `KraftUp` is a cluster of
`kraft up`, whose supervisor restarts nodes and injects faults. Each ends with its block, and prints its logs after a failure.

`harness.protocol` sends single requests, and `harness.batches` builds record batches.

Scripts find this package through `export PYTHONPATH=$PWD/tests`, in the root of the clone. .ci/run and .ci/long set that.

Environment: KRAFT (the program, by default target/release/kraft), INTEROP_CACHE (downloads, by default target/interop).
"""

from .cluster import Cluster, KraftUp
from .jvm import compiled, java, kafka_libraries
from .nodes import CLUSTER_ID, ApacheKafka, ApacheKafka3, Kraft, NewestKafka, Nodes, ProductionKafka, free_port, write_properties
from .paths import CACHE, KRAFT, ROOT
from .processes import enter_venv, eventually, run, run_main, until

__all__ = [
    "CACHE", "CLUSTER_ID", "KRAFT", "ROOT", "ApacheKafka", "ApacheKafka3", "Cluster", "Kraft", "KraftUp", "NewestKafka",
    "Nodes", "ProductionKafka", "compiled", "enter_venv", "eventually", "free_port", "java", "kafka_libraries", "run",
    "run_main", "until", "write_properties",
]
