import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.spark.SparkConf;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;
import org.apache.spark.streaming.Duration;
import org.apache.spark.streaming.api.java.JavaStreamingContext;
import org.apache.spark.streaming.kafka010.*;

/** Copies a topic into files below the working directory. Arguments: mode, brokers, topic, group. */
public final class Job {
  public static void main(String[] args) throws Exception {
    SparkConf conf = new SparkConf().setAppName("job").setMaster("local[2]")
        .set("spark.ui.enabled", "false").set("spark.local.dir", "local")
        .set("spark.driver.host", "127.0.0.1").set("spark.driver.bindAddress", "127.0.0.1")
        .set("spark.streaming.stopGracefullyOnShutdown", "true");
    if (args[0].equals("direct")) {
      direct(conf, args[1], args[2], args[3]);
      return;
    }
    SparkSession spark = SparkSession.builder().config(conf).getOrCreate();
    spark.readStream().format("kafka").option("kafka.bootstrap.servers", args[1])
        .option("subscribe", args[2]).option("startingOffsets", "earliest").load()
        .selectExpr("CAST(value AS STRING)")
        .writeStream().format("text").option("checkpointLocation", "checkpoint")
        .trigger(args[0].equals("finish") ? Trigger.AvailableNow() : Trigger.ProcessingTime(1000))
        .start("out").awaitTermination();
    spark.stop();
  }

  private static void direct(SparkConf conf, String brokers, String topic, String group) throws Exception {
    JavaStreamingContext context = new JavaStreamingContext(conf, new Duration(2000));
    Map<String, Object> settings = Map.of("bootstrap.servers", brokers, "group.id", group,
        "auto.offset.reset", "earliest", "enable.auto.commit", false,
        "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class);
    var stream = KafkaUtils.createDirectStream(context, LocationStrategies.PreferConsistent(),
        ConsumerStrategies.<String, String>Subscribe(List.of(topic), settings));
    stream.foreachRDD((rdd, time) -> {
      rdd.map(record -> record.value()).saveAsTextFile("out/" + time.milliseconds());
      ((CanCommitOffsets) stream.inputDStream()).commitAsync(((HasOffsetRanges) rdd.rdd()).offsetRanges());
      // The test puts the lines of the page here.
    });
    context.start();
    context.awaitTermination();
  }
}
