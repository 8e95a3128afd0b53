import static recipe.Recipe.*;

import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.*;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Copies "in" to "out" exactly once. Argument: how the sink names its transactions. */
public class FlinkJob {
    /** At these records a leader is killed, or the job fails. */
    static final Map<String, String> FAULTS =
        new ConcurrentHashMap<>(Map.of("700", "out/0", "1500", "job", "2300", "out/1", "5700", "job"));

    public static void main(String[] arguments) {
        judge(() -> {
            var configuration = new Configuration();
            for (String key : List.of("rest.bind-address", "rest.address", "jobmanager.bind-host", "jobmanager.rpc.address",
                    "taskmanager.bind-host", "taskmanager.host")) {
                configuration.setString(key, "127.0.0.1");
            }
            configuration.setString("rest.bind-port", "0");
            configuration.setString("io.tmp.dirs", System.getProperty("user.dir"));
            configuration.setString("restart-strategy.type", "fixed-delay");
            configuration.setString("restart-strategy.fixed-delay.attempts", "8");
            var source = KafkaSource.<String>builder().setBootstrapServers(bootstrap()).setTopics("in").setGroupId("flink")
                .setStartingOffsets(OffsetsInitializer.timestamp(1)).setBounded(OffsetsInitializer.latest())
                .setValueOnlyDeserializer(new SimpleStringSchema()).build();
            var records = KafkaRecordSerializationSchema.builder().setTopic("out")
                .setValueSerializationSchema(new SimpleStringSchema()).build();
            var sink = KafkaSink.<String>builder().setBootstrapServers(bootstrap()).setRecordSerializer(records)
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix("flink")
                .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(arguments[0]))
                .setProperty("transaction.timeout.ms", "600000").build();
            StreamExecutionEnvironment job = StreamExecutionEnvironment.createLocalEnvironment(2, configuration);
            job.enableCheckpointing(1000);
            job.fromSource(source, WatermarkStrategy.noWatermarks(), "in").map(FlinkJob::disturb).sinkTo(sink);
            job.execute();
            expect("faults that are left", Map.of(), FAULTS);
        });
    }

    static String disturb(String value) throws Exception {
        // The job is to last for many checkpoints.
        Thread.sleep(5);
        String fault = FAULTS.remove(value);
        if ("job".equals(fault)) throw new IllegalStateException("on purpose");
        if (fault != null) kill("--leader", fault);
        return value;
    }
}
