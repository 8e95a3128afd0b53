#!/usr/bin/env bash
# Tests kraft.test.spring and the example in docs/spring.md: kits/java/spring.sh [VERSION OF SPRING BOOT]...
# It installs the kit in the local Maven repository, as its users do. KRAFT is the program, by default the last debug build.
set -euo pipefail
cd "$(dirname "$0")/../.."
export KRAFT=${KRAFT:-$PWD/target/debug/kraft}
work=$PWD/target/kits/spring

mvn -q -B -f kits/java/pom.xml "-DbuildDirectory=$work/kit" -Dmaven.test.skip install
# The first has spring-kafka 3.0, whose EmbeddedKafkaBroker is a class.
[ $# -gt 0 ] || set -- 3.0.13 3.5.6 4.1.0
for boot in "$@"; do
  printf '== Spring Boot %s\n' "$boot"
  project=$work/boot-$boot
  rm -rf "$project"
  cp -r kits/java/spring-tests "$project"
  # These versions have no class EmbeddedKafkaKraftBroker.
  [[ $boot != 3.[01].* ]] || rm "$project/src/test/java/shop/ImplementationTest.java"
  awk '/^```/ { inside = /java/; next } inside' docs/spring.md > "$project/src/test/java/shop/OrdersTest.java"
  mvn -q -B -f "$project/pom.xml" "-Dboot=$boot" "-Pboot-${boot%%.*}" test
  test -s "$project/target/surefire-reports/shop.OrdersTest.txt"
  echo "$(cat "$project"/target/surefire-reports/*.xml | grep -c '<testcase ') tests have passed"
done
mvn -q -B -f "$project/pom.xml" "-Dboot=$boot" -Dtest=WithoutKafkaTest \
  '-Dmaven.test.dependency.excludes=org.springframework.kafka:*,org.apache.kafka:*' surefire:test
