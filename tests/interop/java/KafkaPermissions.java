import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.security.authorizer.AclEntry;

/** Users with one permission each try everything. Argument: the bootstrap server. See permissions.py. */
public class KafkaPermissions {
    /** An operation that a user may perform on all resources of the types. */
    record Permission(List<ResourceType> types, AclOperation operation) {
        public String toString() {
            return types.isEmpty() ? "nothing" : operation + " " + types;
        }
    }

    static final ResourceType TOPIC = ResourceType.TOPIC, GROUP = ResourceType.GROUP;
    static final ResourceType ID = ResourceType.TRANSACTIONAL_ID, CLUSTER = ResourceType.CLUSTER;
    static final Map<String, String> results = new ConcurrentSkipListMap<>();
    static String bootstrap;

    static List<Permission> permissions() {
        List<Permission> all = new ArrayList<>(List.of(
            new Permission(List.of(), AclOperation.ANY), new Permission(List.of(TOPIC, GROUP), AclOperation.READ),
            new Permission(List.of(TOPIC, ID), AclOperation.WRITE)));
        for (ResourceType type : List.of(TOPIC, GROUP, ID, CLUSTER)) {
            all.add(new Permission(List.of(type), AclOperation.ALL));
            for (AclOperation operation : AclEntry.supportedOperations(type))
                all.add(new Permission(List.of(type), operation));
        }
        return all;
    }

    static Map<String, Object> config(String user, Map<String, Object> more) {
        String login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%s\" password=\"p\";";
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap,
            "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN", "sasl.jaas.config", String.format(login, user),
            "request.timeout.ms", 5000, "default.api.timeout.ms", 6000));
        config.putAll(more);
        return config;
    }

    static KafkaProducer<String, String> producer(String user, Map<String, Object> more) {
        Map<String, Object> config = config(user, Map.of("max.block.ms", 5000, "delivery.timeout.ms", 6000));
        config.putAll(more);
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    static String outcome(Callable<?> step) {
        try {
            return "ok " + step.call();
        } catch (Throwable failure) {
            while ((failure instanceof ExecutionException || failure.getClass() == KafkaException.class)
                && failure.getCause() != null) failure = failure.getCause();
            return failure.getClass().getSimpleName();
        }
    }

    static Object sorted(Collection<AclOperation> operations) {
        return operations == null ? "none" : new TreeSet<>(operations);
    }

    static String produce(String user, String topic, Map<String, Object> more) throws Exception {
        try (var producer = producer(user, more)) {
            if (more.containsKey("transactional.id")) {
                producer.initTransactions();
                producer.beginTransaction();
            }
            producer.send(new ProducerRecord<>(topic, 0, null, "value")).get();
            if (more.containsKey("transactional.id")) producer.commitTransaction();
            return "";
        }
    }

    static String consume(String user, String topic, String protocol) {
        Map<String, Object> group = Map.of("group.id", protocol + "-" + user, "group.protocol", protocol);
        Map<String, Object> config = config(user, protocol.isEmpty() ? Map.of() : group);
        config.putAll(Map.of("auto.offset.reset", "earliest", "enable.auto.commit", false));
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            if (protocol.isEmpty()) consumer.assign(List.of(new TopicPartition(topic, 0)));
            else consumer.subscribe(List.of(topic));
            while (consumer.poll(Duration.ofMillis(100)).isEmpty());
            if (!protocol.isEmpty()) consumer.commitSync();
            return "";
        }
    }

    static void tryAll(Permission permission, String user) {
        String topic = "topic-" + user, group = "group-" + user, id = "id-" + user, missing = "missing-" + user;
        var partition = new TopicPartition(topic, 0);
        var ofTopic = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        var ofBroker = new ConfigResource(ConfigResource.Type.BROKER, "1");
        var retention = List.of(new AlterConfigOp(new ConfigEntry("retention.ms", "100000000"), AlterConfigOp.OpType.SET));
        var threads = List.of(new AlterConfigOp(new ConfigEntry("log.cleaner.threads", "1"), AlterConfigOp.OpType.SET));
        var acl = new AclBinding(new ResourcePattern(TOPIC, "none", PatternType.LITERAL),
            new AccessControlEntry("User:nobody", "*", AclOperation.READ, AclPermissionType.ALLOW));
        var password = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096);
        try (var admin = Admin.create(config(user, Map.of()))) {
            new Object() {
                void step(String name, Callable<?> step) {
                    results.put(name + " | " + permission, outcome(step));
                }

                void run() {
                    step("list topics", () -> admin.listTopics().names().get().contains(topic));
                    step("describe topic", () -> sorted(admin.describeTopics(List.of(topic),
                        new DescribeTopicsOptions().includeAuthorizedOperations(true)).allTopicNames().get().get(topic)
                        .authorizedOperations()));
                    step("describe missing topic", () -> admin.describeTopics(List.of(missing)).allTopicNames().get());
                    step("describe cluster", () -> sorted(admin.describeCluster(
                        new DescribeClusterOptions().includeAuthorizedOperations(true)).authorizedOperations().get()));
                    step("create topic", () ->
                        admin.createTopics(List.of(new NewTopic("new-" + user, 1, (short) 1))).all().get());
                    step("create existing topic", () ->
                        admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get());
                    step("create partitions", () ->
                        admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(2))).all().get());
                    step("describe topic's configuration", () -> admin.describeConfigs(List.of(ofTopic)).all().get().size());
                    step("describe broker's configuration", () ->
                        admin.describeConfigs(List.of(ofBroker)).all().get().size());
                    step("alter topic's configuration", () ->
                        admin.incrementalAlterConfigs(Map.of(ofTopic, retention)).all().get());
                    step("alter broker's configuration", () ->
                        admin.incrementalAlterConfigs(Map.of(ofBroker, threads)).all().get());
                    step("list offsets", () -> admin.listOffsets(Map.of(partition, OffsetSpec.latest())).all().get().size());
                    step("delete records", () ->
                        admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(1))).all().get());
                    step("describe producers", () -> admin.describeProducers(List.of(partition)).all().get().size());
                    step("list groups", () ->
                        admin.listGroups().all().get().stream().anyMatch(it -> it.groupId().equals(group)));
                    step("describe group", () -> sorted(admin.describeConsumerGroups(List.of(group),
                        new DescribeConsumerGroupsOptions().includeAuthorizedOperations(true)).all().get().get(group)
                        .authorizedOperations()));
                    step("list group's offsets", () ->
                        admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().size());
                    step("alter group's offsets", () ->
                        admin.alterConsumerGroupOffsets(group, Map.of(partition, new OffsetAndMetadata(1))).all().get());
                    step("describe ACLs", () -> !admin.describeAcls(AclBindingFilter.ANY).values().get().isEmpty());
                    step("create ACL", () -> admin.createAcls(List.of(acl)).all().get());
                    step("delete ACL", () -> admin.deleteAcls(List.of(acl.toFilter())).all().get() != null);
                    step("describe users", () -> admin.describeUserScramCredentials().all().get() != null);
                    step("add user", () -> admin.alterUserScramCredentials(
                        List.of(new UserScramCredentialUpsertion("new-" + user, password, "p"))).all().get());
                    step("describe log directories", () -> admin.describeLogDirs(List.of(1)).allDescriptions().get().size());
                    step("list reassignments", () -> admin.listPartitionReassignments().reassignments().get().size());
                    step("reassign partition", () -> admin.alterPartitionReassignments(
                        Map.of(partition, Optional.of(new NewPartitionReassignment(List.of(1))))).all().get());
                    step("elect leader", () -> admin.electLeaders(ElectionType.PREFERRED, Set.of(partition))
                        .partitions().get().get(partition).map(it -> it.getClass().getSimpleName()));
                    step("list transactions", () ->
                        admin.listTransactions().all().get().stream().anyMatch(it -> it.transactionalId().equals(id)));
                    step("describe transaction", () -> admin.describeTransactions(List.of(id)).all().get().size());
                    step("fence producer", () -> admin.fenceProducers(List.of(id)).all().get());
                    step("abort transaction", () ->
                        admin.abortTransaction(new AbortTransactionSpec(partition, 1, (short) 0, 0)).all().get());
                    step("describe quorum", () -> admin.describeMetadataQuorum().quorumInfo().get().leaderId());
                    step("unregister broker", () -> admin.unregisterBroker(77).all().get());
                    step("describe quotas", () ->
                        admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().size());
                    step("produce", () -> produce(user, topic, Map.of("enable.idempotence", false)));
                    step("produce idempotently", () -> produce(user, topic, Map.of()));
                    step("produce to a missing topic", () -> produce(user, missing, Map.of()));
                    step("produce in a transaction", () -> produce(user, topic, Map.of("transactional.id", id)));
                    step("consume a partition", () -> consume(user, topic, ""));
                    step("consume in a classic group", () -> consume(user, topic, "classic"));
                    step("delete group's offsets", () ->
                        admin.deleteConsumerGroupOffsets(group, Set.of(partition)).all().get());
                    step("delete group", () -> admin.deleteConsumerGroups(List.of("classic-" + user)).all().get());
                    step("delete topic", () -> admin.deleteTopics(List.of(topic)).all().get());
                    step("delete missing topic", () -> admin.deleteTopics(List.of("none-" + user)).all().get());
                }
            }.run();
        }
    }

    /** A topic, a group and a transactional id for each user. */
    static void prepare(List<Permission> permissions) throws Exception {
        List<AclBinding> acls = new ArrayList<>();
        List<NewTopic> topics = new ArrayList<>();
        for (int user = 0; user < permissions.size(); user++) {
            topics.add(new NewTopic("topic-" + user, 1, (short) 1));
            for (ResourceType type : permissions.get(user).types) {
                var all = new ResourcePattern(type, type == CLUSTER ? "kafka-cluster" : "*", PatternType.LITERAL);
                acls.add(new AclBinding(all, new AccessControlEntry(
                    "User:" + user, "*", permissions.get(user).operation, AclPermissionType.ALLOW)));
            }
        }
        try (var admin = Admin.create(config("admin", Map.of("default.api.timeout.ms", 60000)))) {
            admin.createTopics(topics).all().get();
            admin.createAcls(acls).all().get();
            for (int user = 0; user < permissions.size(); user++) {
                produce("admin", "topic-" + user, Map.of("transactional.id", "id-" + user, "max.block.ms", 60000));
                var offset = Map.of(new TopicPartition("topic-" + user, 0), new OffsetAndMetadata(0));
                admin.alterConsumerGroupOffsets("group-" + user, offset).all().get();
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        bootstrap = arguments[0];
        List<Permission> permissions = permissions();
        prepare(permissions);
        // Most steps wait for the server.
        var threads = Executors.newFixedThreadPool(8);
        for (int user = 0; user < permissions.size(); user++) {
            int number = user;
            threads.submit(() -> tryAll(permissions.get(number), Integer.toString(number)));
        }
        threads.shutdown();
        threads.awaitTermination(5, TimeUnit.MINUTES);
        results.forEach((step, result) -> System.out.println(step + " = " + result));
    }
}
