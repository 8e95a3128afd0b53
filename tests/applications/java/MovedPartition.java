import static recipe.Recipe.*;

import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.TopicPartition;

/** An Admin that knows a partition's leader asks for offsets again after the partition has left that broker. */
public class MovedPartition {
    static final TopicPartition MOVED = new TopicPartition("moved", 0);

    public static void main(String[] arguments) {
        judge(() -> {
            Admin admin = Admin.create(client());
            admin.createTopics(List.of(new NewTopic(MOVED.topic(), Map.of(0, List.of(1))))).all().get();
            for (int broker : List.of(1, 2, 3)) eventually("broker " + broker + " has it", broker == 1, () -> has(admin, broker));
            expect("the offset before the move", 0L, offset(admin));
            admin.alterPartitionReassignments(Map.of(MOVED, Optional.of(new NewPartitionReassignment(List.of(2))))).all().get();
            eventually("broker 1 has it", false, () -> has(admin, 1));
            expect("the offset after the move", 0L, offset(admin));
        });
    }

    static boolean has(Admin admin, int broker) throws Exception {
        var directories = admin.describeLogDirs(List.of(broker)).allDescriptions().get().get(broker).values();
        return directories.stream().anyMatch(it -> it.replicaInfos().containsKey(MOVED));
    }

    static long offset(Admin admin) throws Exception {
        var options = new ListOffsetsOptions().timeoutMs(30_000);
        return admin.listOffsets(Map.of(MOVED, OffsetSpec.latest()), options).all().get().get(MOVED).offset();
    }
}
