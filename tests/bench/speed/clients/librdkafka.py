"""One whole test with librdkafka. It prints the milliseconds of each phase.

    librdkafka.py cluster    uses the topic `orders` of KAFKA_BOOTSTRAP_SERVERS
    librdkafka.py fake       uses librdkafka's mock cluster, in this process
    librdkafka.py nothing    only starts Python and loads the library
"""

import os
import sys
import time

from confluent_kafka import Consumer, Producer  # type: ignore[import-not-found]

TOPIC, RECORDS, PATIENCE_S = "orders", 100, 60
phase_began = time.monotonic()


def done(phase: str) -> None:
    global phase_began
    now = time.monotonic()
    print(f"{1000 * (now - phase_began):7.1f} ms  {phase}")
    phase_began = now


def test(bootstrap: str) -> None:
    settings = {"bootstrap.servers": bootstrap, "log_level": 0}
    # With idempotence, librdkafka would wait half a second on any cluster.
    producer = Producer(settings)
    for number in range(RECORDS):
        producer.produce(TOPIC, str(number))
    assert producer.flush(PATIENCE_S) == 0
    done("produce")
    # The mock cluster delays the first rebalance of the classic protocol by 3 s.
    consumer = Consumer({**settings, "group.id": "g", "group.protocol": "consumer", "auto.offset.reset": "earliest",
                         "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    consumer.subscribe([TOPIC])
    records = consumer.consume(RECORDS, PATIENCE_S)
    assert sum(not record.error() for record in records) == RECORDS
    done("join and read")
    consumer.commit(asynchronous=False)
    done("commit")
    consumer.close()


def main() -> None:
    match sys.argv[1:]:
        case ["cluster"]:
            test(os.environ["KAFKA_BOOTSTRAP_SERVERS"])
            done("close")
        case ["fake"]:
            mock = Producer({"test.mock.num.brokers": 3, "log_level": 0})
            # This creates the topic, with four partitions.
            bootstrap = ",".join(f"{it.host}:{it.port}" for it in mock.list_topics(TOPIC, timeout=5).brokers.values())
            done("start the fake")
            test(bootstrap)
            done("close")
        case ["nothing"]:
            pass
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
