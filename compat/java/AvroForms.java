import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.util.internal.JacksonUtils;

/** Reads lines that hold a JSON array of an operation and schemas, and answers each with what Apache Avro makes of them. */
public class AvroForms {
    private static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null; ) {
            List<String> words = List.of(JSON.readValue(line, String[].class));
            try {
                out.println(JSON.writeValueAsString(Map.of("text", answer(words.get(0), words.subList(1, words.size())))));
            } catch (RuntimeException e) {
                out.println(JSON.writeValueAsString(Map.of("error", e.toString())));
            }
        }
    }

    private static Schema.Parser parser() {
        return new Schema.Parser().setValidateDefaults(false);
    }

    /** The texts are a reader and a writer for "verdict", and otherwise a schema after its references. */
    @SuppressWarnings("deprecation")
    private static String answer(String operation, List<String> texts) throws IOException {
        if (operation.equals("verdict")) {
            Schema reader = parser().parse(texts.get(0)), writer = parser().parse(texts.get(1));
            return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().toString();
        }
        Schema.Parser parser = parser();
        List<Schema> references = new ArrayList<>();
        texts.forEach(text -> references.add(parser.parse(text)));
        Schema schema = references.remove(references.size() - 1);
        return switch (operation) {
            case "print" -> schema.toString(references, false);
            case "write-out" -> schema.toString();
            case "normalize" -> normalize(schema, JSON.readTree(schema.toString(references, false))).toString();
            default -> throw new IllegalArgumentException(operation);
        };
    }

    /** Has the effects of Confluent's normalization: aliases are sorted, and defaults pass through their Java types. */
    private static JsonNode normalize(Schema schema, JsonNode printed) {
        if (printed.has("aliases")) {
            ((ObjectNode) printed).set("aliases", JSON.valueToTree(new TreeSet<>(schema.getAliases())));
        }
        for (int i = 0; i < printed.path("fields").size(); i++) {
            Schema.Field field = schema.getFields().get(i);
            ObjectNode node = (ObjectNode) printed.get("fields").get(i);
            ((ObjectNode) printed).put("type", "record");
            node.set("aliases", JSON.valueToTree(new TreeSet<>(field.aliases())));
            node.remove("default");
            if (field.defaultVal() != null) {
                node.set("default", JacksonUtils.toJsonNode(field.defaultVal()));
            }
            normalize(field.schema(), node.get("type"));
        }
        return printed;
    }
}
