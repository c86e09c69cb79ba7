import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** For each line "READER tab WRITER", prints Apache Avro's verdict, a tab, and the writer as the library prints it. */
public class AvroVerdicts {
    public static void main(String[] args) {
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            String[] texts = line.split("\t");
            Schema reader = parse(texts[0]), writer = parse(texts[1]);
            System.out.println(SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType() + "\t" + writer);
        });
    }

    private static Schema parse(String text) {
        return new Schema.Parser().setValidateDefaults(false).parse(text);
    }
}
