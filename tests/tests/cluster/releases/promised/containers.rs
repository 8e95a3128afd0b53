//! The part of the [tour](super::tour) with `kraft compose` and `kraft up --docker-api`.

use super::observer::Observer;
use crate::releases::program::write;

const PROJECT: &str = "\
name: tour
services:
  kafka:
    image: apache/kafka
    ports: ['127.0.0.1::9092']
    healthcheck: {test: 'true', interval: 1s, timeout: 10s, retries: 30}
  job:
    image: apache/kafka
    command: echo done
  failing:
    image: apache/kafka
    profiles: [faults]
    command: 'false'
";

pub fn with_containers(observer: &mut Observer) {
    write(&observer.local.dir.path().join("compose.yaml"), PROJECT);
    observer.run_all(&[
        "compose logs",
        "compose up --wait",
        "compose ps | --all",
        "compose ps --format json",
        "compose logs job",
        "compose exec kafka true",
        "compose exec -T kafka false",
        "compose restart -t 0 kafka",
        "compose stop -t 0",
        "compose start kafka",
        "compose up --wait failing",
        "compose up --detach no-such-service",
        "compose down --volumes",
        "up --docker-api | --detach",
        "down --docker-api --delete",
    ]);
}
