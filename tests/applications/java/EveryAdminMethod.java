import static recipe.Recipe.*;

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;

/** Calls each method of Admin that sends a request, the deprecated ones too. Argument: kraft or kafka. */
@SuppressWarnings({"removal", "deprecation"})
public class EveryAdminMethod {
    static final TopicPartition PARTITION = new TopicPartition("t", 0);
    static Calls calls;
    static Admin admin;

    public static void main(String[] arguments) {
        judge(() -> {
            calls = new Calls(arguments[0].equals("kraft"));
            admin = calls.watch(Admin.create(client("enable.metrics.push", "true")));
            topics();
            configs();
            security();
            var producer = new KafkaProducer<>(client("transactional.id", "tx"), new StringSerializer(), new StringSerializer());
            producer.initTransactions();
            producer.beginTransaction();
            for (int count = 0; count < 5; count++) producer.send(new ProducerRecord<>("t", 0, "k", "v")).get();
            producer.commitTransaction();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("t", 0, "k", "open")).get();
            groups();
            groupsWithoutMembers();
            otherKindsOfGroups();
            transactions();
            partitions();
            cluster();
            calls.works("deleteTopics", () -> admin.deleteTopics(List.of("t")).all());
            calls.end();
        });
    }

    static void topics() throws Exception {
        calls.gives("createTopics", "name=cleanup.policy, value=delete",
            () -> admin.createTopics(List.of(new NewTopic("t", Map.of(0, List.of(1))))).config("t"));
        calls.shows("listTopics", "name=t,", () -> admin.listTopics(new ListTopicsOptions().listInternal(true)).listings());
        var options = new DescribeTopicsOptions().includeAuthorizedOperations(true);
        calls.shows("describeTopics", "partition=0, leader=.*id: 1 .*authorizedOperations=.*DELETE",
            () -> admin.describeTopics(List.of("t"), options).allTopicNames());
        calls.shows("describeTopics by id", "name=t,", () -> {
            var id = admin.describeTopics(List.of("t")).allTopicNames().get().get("t").topicId();
            return admin.describeTopics(TopicCollection.ofTopicIds(List.of(id))).allTopicIds();
        });
        var replica = new TopicPartitionReplica("t", 0, 1);
        calls.shows("describeLogDirs", "t-0=ReplicaInfo", () -> admin.describeLogDirs(List.of(1)).allDescriptions());
        calls.gives("describeReplicaLogDirs", "currentReplicaLogDir=/",
            () -> admin.describeReplicaLogDirs(List.of(replica)).all());
        calls.works("alterReplicaLogDirs", () -> {
            var directory = admin.describeReplicaLogDirs(List.of(replica)).all().get().get(replica).getCurrentReplicaLogDir();
            return admin.alterReplicaLogDirs(Map.of(replica, directory)).all();
        });
        calls.works("createPartitions", () -> admin.createPartitions(Map.of("t", NewPartitions.increaseTo(2))).all());
    }

    static void configs() throws Exception {
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, "t");
        var broker = new ConfigResource(ConfigResource.Type.BROKER, "1");
        var options = new DescribeConfigsOptions().includeSynonyms(true).includeDocumentation(true);
        calls.shows("describeConfigs of a broker", "name=node.id, value=1,",
            () -> admin.describeConfigs(List.of(broker), options).all());
        for (var operation : List.of(AlterConfigOp.OpType.APPEND, AlterConfigOp.OpType.SUBTRACT)) {
            var change = new AlterConfigOp(new ConfigEntry("cleanup.policy", "compact"), operation);
            calls.works("incrementalAlterConfigs", () -> admin.incrementalAlterConfigs(Map.of(topic, List.of(change))).all());
            String policy = operation == AlterConfigOp.OpType.APPEND ? "^delete,compact$" : "^delete$";
            calls.shows("describeConfigs after " + operation, policy,
                () -> admin.describeConfigs(List.of(topic), options).all().get().get(topic).get("cleanup.policy").value());
        }
        calls.shows("listConfigResources", "^\\[BROKER, BROKER_LOGGER, TOPIC]$",
            () -> admin.listConfigResources().all().get().stream().map(it -> it.type().name()).distinct().sorted().toList());
        calls.gives("listConfigResources of loggers", "BROKER_LOGGER, name='1'",
            () -> admin.listConfigResources(Set.of(ConfigResource.Type.BROKER_LOGGER), new ListConfigResourcesOptions()).all());
        calls.gives("listClientMetricsResources", "^\\[]$", () -> admin.listClientMetricsResources().all());
        // A broker without a plugin for clients' metrics gives no id.
        calls.works("clientInstanceId", () -> admin.clientInstanceId(Duration.ofSeconds(20)));
    }

    static void security() throws Exception {
        var acl = new AclBinding(new ResourcePattern(ResourceType.TOPIC, "t", PatternType.LITERAL),
            new AccessControlEntry("User:ann", "*", AclOperation.READ, AclPermissionType.ALLOW));
        calls.works("createAcls", () -> admin.createAcls(List.of(acl)).all());
        calls.shows("describeAcls", "User:ann", () -> admin.describeAcls(AclBindingFilter.ANY).values());
        calls.gives("deleteAcls", "User:ann", () -> admin.deleteAcls(List.of(acl.toFilter())).all());
        String anonymous = "UnsupportedByAuthentication";
        calls.refused("createDelegationToken", anonymous, () -> admin.createDelegationToken().delegationToken());
        calls.refused("renewDelegationToken", anonymous, () -> admin.renewDelegationToken(new byte[4]).expiryTimestamp());
        calls.refused("expireDelegationToken", anonymous, () -> admin.expireDelegationToken(new byte[4]).expiryTimestamp());
        calls.refused("describeDelegationToken", anonymous, () -> admin.describeDelegationToken().delegationTokens());
        var quota = new ClientQuotaAlteration(new ClientQuotaEntity(Map.of("client-id", "x")),
            List.of(new ClientQuotaAlteration.Op("request_percentage", 50.0)));
        calls.works("alterClientQuotas", () -> admin.alterClientQuotas(List.of(quota)).all());
        calls.shows("describeClientQuotas", "request_percentage=50",
            () -> admin.describeClientQuotas(ClientQuotaFilter.all()).entities());
        var mechanism = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096);
        var user = new UserScramCredentialUpsertion("bob", mechanism, "example");
        calls.works("alterUserScramCredentials", () -> admin.alterUserScramCredentials(List.of(user)).all());
        calls.shows("describeUserScramCredentials", "bob.*SCRAM_SHA_512.*4096", () -> admin.describeUserScramCredentials().all());
    }

    /** A static member of the group that has the name of its protocol. It has committed all it could read. */
    static Consumer<String, String> member(String protocol) throws Exception {
        var properties = client("group.id", protocol, "group.protocol", protocol, "group.instance.id", "static",
            "auto.offset.reset", "earliest", "enable.auto.commit", "false");
        var member = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        if (protocol.equals("consumer")) member.subscribe(new SubscriptionPattern("[t]"));
        else member.subscribe(List.of("t"));
        eventually("the member of " + protocol + " reads", true, () -> !member.poll(Duration.ofSeconds(1)).isEmpty());
        member.commitSync();
        return member;
    }

    static void groups() throws Exception {
        var members = List.of(member("classic"), member("consumer"));
        var options = new DescribeConsumerGroupsOptions().includeAuthorizedOperations(true);
        for (String group : List.of("classic", "consumer")) {
            calls.shows("describeConsumerGroups", "groupInstanceId=static.*t-0.*groupState=Stable",
                () -> admin.describeConsumerGroups(List.of(group), options).all());
        }
        calls.gives("describeClassicGroups", "protocolData=range", () -> admin.describeClassicGroups(List.of("classic")).all());
        var stable = Set.of(GroupState.STABLE);
        calls.shows("listConsumerGroups", "^2$",
            () -> admin.listConsumerGroups(new ListConsumerGroupsOptions().inGroupStates(stable)).all().get().size());
        calls.shows("listGroups", "^2$",
            () -> admin.listGroups(ListGroupsOptions.forConsumerGroups().inGroupStates(stable)).all().get().size());
        calls.gives("listConfigResources of groups", "^\\[]$",
            () -> admin.listConfigResources(Set.of(ConfigResource.Type.GROUP), new ListConfigResourcesOptions()).all());
        calls.gives("listConsumerGroupOffsets", "t-0=OffsetAndMetadata.offset=[5-7]",
            () -> admin.listConsumerGroupOffsets("consumer", new ListConsumerGroupOffsetsOptions().requireStable(true)).all());
        calls.refused("deleteConsumerGroupOffsets", "GroupSubscribedToTopic",
            () -> admin.deleteConsumerGroupOffsets("consumer", Set.of(PARTITION)).all());
        calls.refused("deleteConsumerGroups", "GroupNotEmpty", () -> admin.deleteConsumerGroups(List.of("classic")).all());
        members.forEach(Consumer::close);
    }

    static void groupsWithoutMembers() {
        calls.works("removeMembersFromConsumerGroup: all",
            () -> admin.removeMembersFromConsumerGroup("classic", new RemoveMembersFromConsumerGroupOptions()).all());
        var one = new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("static")));
        calls.works("removeMembersFromConsumerGroup: one", () -> admin.removeMembersFromConsumerGroup("consumer", one).all());
        calls.works("alterConsumerGroupOffsets",
            () -> admin.alterConsumerGroupOffsets("consumer", Map.of(PARTITION, new OffsetAndMetadata(1))).all());
        calls.works("deleteConsumerGroupOffsets", () -> admin.deleteConsumerGroupOffsets("consumer", Set.of(PARTITION)).all());
        calls.works("deleteConsumerGroups", () -> admin.deleteConsumerGroups(List.of("classic", "consumer")).all());
    }

    static void otherKindsOfGroups() {
        calls.works("alterStreamsGroupOffsets",
            () -> admin.alterStreamsGroupOffsets("st", Map.of(PARTITION, new OffsetAndMetadata(1))).all());
        calls.gives("listStreamsGroupOffsets", "offset=1",
            () -> admin.listStreamsGroupOffsets(Map.of("st", new ListStreamsGroupOffsetsSpec())).all());
        calls.works("deleteStreamsGroupOffsets", () -> admin.deleteStreamsGroupOffsets("st", Set.of(PARTITION)).all());
        calls.refused("describeStreamsGroups", "GroupIdNotFound", () -> admin.describeStreamsGroups(List.of("st")).all());
        calls.works("deleteStreamsGroups", () -> admin.deleteStreamsGroups(List.of("st")).all());
        calls.works("alterShareGroupOffsets", () -> admin.alterShareGroupOffsets("sh", Map.of(PARTITION, 1L)).all());
        calls.gives("describeShareGroups", "groupId=sh", () -> admin.describeShareGroups(List.of("sh")).all());
        calls.gives("listShareGroupOffsets", "t-0",
            () -> admin.listShareGroupOffsets(Map.of("sh", new ListShareGroupOffsetsSpec())).all());
        calls.works("deleteShareGroupOffsets", () -> admin.deleteShareGroupOffsets("sh", Set.of("t")).all());
        calls.works("deleteShareGroups", () -> admin.deleteShareGroups(List.of("sh")).all());
    }

    /** One is open, from offset 6 on. */
    static void transactions() {
        var committed = new ListOffsetsOptions(IsolationLevel.READ_COMMITTED);
        calls.gives("listOffsets", "offset=6,", () -> admin.listOffsets(Map.of(PARTITION, OffsetSpec.latest()), committed).all());
        calls.gives("listOffsets of uploads", "offset=-1,",
            () -> admin.listOffsets(Map.of(PARTITION, OffsetSpec.earliestPendingUpload())).all());
        calls.gives("describeProducers", "StartOffset=OptionalLong.6]", () -> admin.describeProducers(List.of(PARTITION)).all());
        calls.gives("describeTransactions", "state=Ongoing.*t-0", () -> admin.describeTransactions(List.of("tx")).all());
        calls.gives("listTransactions", "transactionalId='tx'",
            () -> admin.listTransactions(new ListTransactionsOptions().filterStates(List.of(TransactionState.ONGOING))).all());
        // Rule T19: kraft aborts only what the coordinator does not know as open.
        calls.differs("abortTransaction", "^null$", "^throws ", () -> {
            var it = admin.describeProducers(List.of(PARTITION)).all().get().get(PARTITION).activeProducers().get(0);
            var open = new AbortTransactionSpec(PARTITION, it.producerId(), (short) it.producerEpoch(),
                it.coordinatorEpoch().orElse(0));
            return admin.abortTransaction(open).all();
        });
        calls.works("fenceProducers", () -> admin.fenceProducers(List.of("tx")).all());
        calls.works("forceTerminateTransaction", () -> admin.forceTerminateTransaction("tx").result());
    }

    static void partitions() throws Exception {
        calls.gives("deleteRecords", "^2$", () -> {
            var deleted = admin.deleteRecords(Map.of(PARTITION, RecordsToDelete.beforeOffset(2)));
            return deleted.lowWatermarks().get(PARTITION).get().lowWatermark();
        });
        calls.gives("electLeaders", "ElectionNotNeeded",
            () -> admin.electLeaders(ElectionType.PREFERRED, Set.of(PARTITION)).partitions());
        var same = Optional.of(new NewPartitionReassignment(List.of(1)));
        calls.works("alterPartitionReassignments", () -> admin.alterPartitionReassignments(Map.of(PARTITION, same)).all());
        calls.shows("listPartitionReassignments", "^\\{}$", () -> admin.listPartitionReassignments().reassignments());
    }

    static void cluster() {
        calls.gives("describeCluster", "CLUSTER_ACTION",
            () -> admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true)).authorizedOperations());
        calls.gives("describeFeatures", "group.version",
            () -> admin.describeFeatures().featureMetadata().get().finalizedFeatures());
        var update = Map.of("group.version", new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE));
        calls.works("updateFeatures", () -> admin.updateFeatures(update, new UpdateFeaturesOptions().validateOnly(true)).all());
        calls.gives("describeMetadataQuorum", "leaderId=[1-3].*replicaId=1", () -> admin.describeMetadataQuorum().quorumInfo());
        calls.refused("unregisterBroker", "BrokerIdNotRegistered", () -> admin.unregisterBroker(77).all());
        calls.refused("removeRaftVoter", "VoterNotFound", () -> admin.removeRaftVoter(77, Uuid.randomUuid()).all());
        calls.refused("addRaftVoter", "DuplicateVoter", () -> {
            var endpoints = admin.describeMetadataQuorum().quorumInfo().get().nodes().get(1).endpoints();
            return admin.addRaftVoter(1, Uuid.randomUuid(), new HashSet<>(endpoints)).all();
        });
    }
}
