import io.apicurio.registry.utils.converter.avro.AvroData;
import java.io.*;
import java.util.*;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.json.JsonConverter;

// Reads lines of Connect's JSON. Prints the schema and the bytes that Apicurio's converter gives.
public class ToAvro {
  public static void main(String[] args) throws Exception {
    var json = new JsonConverter();
    json.configure(Map.of("replace.null.with.default", false), false);
    var avro = new AvroData(100);
    for (var line : new String(System.in.readAllBytes(), "UTF-8").split("\n")) {
      // The converter would put a default in place of NULL.
      var data = json.toConnectData("", line.replace("\"default\":\"unnamed\",", "").getBytes("UTF-8"));
      if (line.contains("\"ratio\":\"NaN\"")) { // JsonConverter reads its own words for these as 0
        ((Struct) data.value()).getStruct("after").put("ratio", Float.NaN).put("score", Double.NEGATIVE_INFINITY);
      }
      var record = (GenericRecord) avro.fromConnectData(data.schema(), data.value());
      var out = new ByteArrayOutputStream();
      new GenericDatumWriter<>(record.getSchema()).write(record, EncoderFactory.get().directBinaryEncoder(out, null));
      System.out.printf("{\"schema\":%s,\"data\":\"%s\"}%n", record.getSchema(), Base64.getEncoder().encodeToString(out.toByteArray()));
    }
  }
}
