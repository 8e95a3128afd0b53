import static recipe.Recipe.*;

import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/** Copies "in" to "out" in micro-batches, in two runs with one checkpoint, and reads the result as a batch. */
public class SparkJob {
    static final String SERVERS = "kafka.bootstrap.servers";

    public static void main(String[] arguments) {
        judge(() -> {
            var spark = SparkSession.builder().master("local[2]").config("spark.ui.enabled", "false")
                .config("spark.driver.bindAddress", "127.0.0.1").config("spark.driver.host", "127.0.0.1")
                .config("spark.sql.shuffle.partitions", "2").config("spark.local.dir", "spark").getOrCreate();
            for (int run = 0; run < 2; run++) {
                spark.range(run * 3000, run * 3000 + 3000).selectExpr("cast(id as string) key", "cast(id as string) value")
                    .write().format("kafka").option(SERVERS, bootstrap()).option("topic", "in").save();
                var query = spark.readStream().format("kafka").option(SERVERS, bootstrap()).option("subscribePattern", "i.")
                    .option("startingTimestamp", "1").option("startingOffsetsByTimestampStrategy", "latest")
                    .option("maxOffsetsPerTrigger", "500").load().select("key", "value")
                    .writeStream().format("kafka").option(SERVERS, bootstrap()).option("topic", "out")
                    .option("checkpointLocation", "checkpoint").trigger(Trigger.AvailableNow()).start();
                if (run == 1) {
                    eventually("the second run has copied a batch", true, () -> query.lastProgress() != null);
                    kill("--leader", "in/0");
                }
                query.awaitTermination();
            }
            var out = spark.read().format("kafka").option(SERVERS, bootstrap()).option("subscribe", "out").load().select("value");
            expect("records", 6000L, out.count());
            expect("different records", 6000L, out.distinct().count());
        });
    }
}
