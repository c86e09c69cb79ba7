import java.math.BigDecimal;
import java.util.Base64;
import java.util.Date;
import java.util.Map;
import org.apache.kafka.connect.data.Decimal;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaBuilder;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.data.Timestamp;
import org.apache.pulsar.kafka.shade.io.confluent.connect.avro.AvroConverter;

/**
 * Runs Confluent's AvroConverter, and with it its serializer and deserializer, against a registry.
 *
 * <p>With the arguments URL and TOPIC it prints a row in two versions of its schema, each in base64. With further
 * arguments it prints the rows that those hold in base64.
 */
public class ConnectConverter {
    public static void main(String[] args) {
        var converter = new AvroConverter();
        converter.configure(Map.of("schema.registry.url", args[0]), false);
        String topic = args[1];
        if (args.length == 2) {
            for (Struct row : new Struct[] {row(columns()), row(columns().field("note", Schema.OPTIONAL_STRING_SCHEMA))}) {
                System.out.println(Base64.getEncoder().encodeToString(converter.fromConnectData(topic, row.schema(), row)));
            }
        }
        for (int i = 2; i < args.length; i++) {
            var row = (Struct) converter.toConnectData(topic, Base64.getDecoder().decode(args[i])).value();
            System.out.println(row.get("id") + " " + row.get("sum") + " " + ((Date) row.get("paid")).toInstant());
        }
    }

    private static SchemaBuilder columns() {
        return SchemaBuilder.struct().name("shop.Bill")
                .field("id", Schema.INT16_SCHEMA)
                .field("sum", Decimal.builder(2).parameter("connect.decimal.precision", "9").build())
                .field("paid", Timestamp.SCHEMA);
    }

    private static Struct row(SchemaBuilder columns) {
        return new Struct(columns.build()).put("id", (short) 7).put("sum", new BigDecimal("123.45")).put("paid", new Date(1000));
    }
}
