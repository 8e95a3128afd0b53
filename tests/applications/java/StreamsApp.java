import static recipe.Recipe.*;

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.*;

/** Two instances with exactly-once, joins, windows, repartitioning, standbys and queries. */
public class StreamsApp {
    static final int USERS = 20;
    static final int ORDERS = 1500;
    static final String PROTOCOL = System.getProperty("protocol", "classic");
    static final int REPLICAS = Integer.getInteger("replicas", 3);

    public static void main(String[] arguments) {
        judge(() -> {
            var topics = List.of("orders", "payments", "users", "regions", "global", "paid", "located");
            var admin = Admin.create(client());
            if (PROTOCOL.equals("streams")) askForStandbys(admin);
            admin.createTopics(topics.stream().map(it -> new NewTopic(it, 2, (short) REPLICAS)).toList()).all().get();
            var producer = new KafkaProducer<>(client(), new StringSerializer(), new StringSerializer());
            for (int user = 0; user < USERS; user++) {
                producer.send(new ProducerRecord<>("users", "u" + user, "r" + user % 3));
                producer.send(new ProducerRecord<>("regions", "r" + user % 3, "name"));
                producer.send(new ProducerRecord<>("global", "u" + user, "g"));
            }
            producer.flush();
            var all = new ArrayList<>(List.of(start(1), start(2)));
            eventually("both run", true, () -> all.stream().allMatch(it -> it.state() == KafkaStreams.State.RUNNING));
            for (int order = 0; order < ORDERS; order++) {
                producer.send(new ProducerRecord<>("orders", "o" + order, "u" + order % USERS));
                producer.send(new ProducerRecord<>("payments", "o" + order, "paid")).get();
                if (order == 500) kill("--leader", "app-counts-changelog/0");
                if (order == 1000) kill("--coordinator", "app");
            }
            producer.flush();
            eventually("counts", ORDERS, () -> total(all, false));
            eventually("counts in windows", ORDERS, () -> total(all, true));
            eventually("standbys of a key", 1, () -> {
                var found = all.get(0).queryMetadataForKey("counts", "u1", new StringSerializer());
                return found == null ? 0 : found.standbyHosts().size();
            });
            all.remove(1).close();
            eventually("counts after the standbys have taken over", ORDERS, () -> total(all, false));
            expect("records in paid", ORDERS, read("paid", ORDERS));
            read("located", USERS);
            all.get(0).close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        });
    }

    static void askForStandbys(Admin admin) throws Exception {
        var one = new AlterConfigOp(new ConfigEntry("streams.num.standby.replicas", "1"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "app"), List.of(one))).all().get();
    }

    static Topology topology() {
        var builder = new StreamsBuilder();
        KStream<String, String> orders = builder.stream("orders"), payments = builder.stream("payments");
        KTable<String, String> users = builder.table("users"), regions = builder.table("regions");
        GlobalKTable<String, String> global = builder.globalTable("global");
        var byUser = orders.selectKey((order, user) -> user);
        var grace = Duration.ofHours(1);
        byUser.groupByKey().count(Materialized.as("counts"));
        byUser.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofSeconds(5), grace))
            .count(Materialized.as("windows"));
        orders.join(payments, (user, payment) -> user, JoinWindows.ofTimeDifferenceAndGrace(Duration.ofMinutes(5), grace))
            .join(global, (order, user) -> user, (user, entry) -> user).to("paid");
        users.join(regions, (String region) -> region, (user, region) -> region).toStream().to("located");
        return builder.build();
    }

    static KafkaStreams start(int instance) throws Exception {
        var properties = new Properties();
        properties.putAll(client("application.id", "app", "processing.guarantee", "exactly_once_v2", "num.standby.replicas", 1,
            "state.dir", "state-" + instance, "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class, "replication.factor", REPLICAS, "repartition.purge.interval.ms", 2000,
            "transaction.timeout.ms", 60_000, "group.protocol", PROTOCOL, "application.server", "localhost:" + instance));
        if (PROTOCOL.equals("classic")) properties.put("consumer.session.timeout.ms", 15_000);
        var streams = new KafkaStreams(topology(), properties);
        streams.setUncaughtExceptionHandler(failure -> {
            fail(failure);
            return null;
        });
        streams.start();
        return streams;
    }

    /** The sum of all counts, or -1 during a rebalance. */
    static int total(List<KafkaStreams> all, boolean inWindows) {
        var windows = StoreQueryParameters.fromNameAndType("windows", QueryableStoreTypes.<String, Long>windowStore());
        var counts = StoreQueryParameters.fromNameAndType("counts", QueryableStoreTypes.<String, Long>keyValueStore());
        int sum = 0;
        for (var streams : all) {
            try (KeyValueIterator<?, Long> entries = inWindows ? streams.store(windows).all() : streams.store(counts).all()) {
                while (entries.hasNext()) sum += entries.next().value.intValue();
            } catch (InvalidStateStoreException rebalance) {
                return -1;
            }
        }
        return sum;
    }

    /** Reads until it has so many keys, and returns the number of records. */
    static int read(String topic, int different) throws Exception {
        var properties = client("isolation.level", "read_committed", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(new TopicPartition(topic, 0), new TopicPartition(topic, 1)));
            var keys = new ArrayList<String>();
            eventually("keys in " + topic, different, () -> {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> keys.add(record.key()));
                return new HashSet<>(keys).size();
            });
            return keys.size();
        }
    }
}
