import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Answers the same lines as the example `judge` of trial-schema-formats, with Apache Avro's own parser and checker. */
public class AvroJudge {
    static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            System.out.write(JSON.writeValueAsBytes(answer(JSON.readTree(line))));
            System.out.println();
        }
    }

    static ObjectNode answer(JsonNode question) {
        Schema reader, writer;
        try {
            reader = parse(question.get("reader").asText());
            writer = parse(question.get("writer").asText());
        } catch (RuntimeException | StackOverflowError error) {
            return JSON.createObjectNode().put("error", error.toString());
        }

        ObjectNode answer = JSON.createObjectNode().put("canonical", reader.toString());
        ArrayNode problems = answer.putArray("problems");
        try {
            var result = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult();
            result.getIncompatibilities().forEach(problem -> problems.add(problem.getType() + " " + problem.getMessage()));
        } catch (RuntimeException error) {
            // The checker throws if aliases match several fields. A registry then refuses the schema.
            problems.add(error.toString());
        }
        return answer;
    }

    /** Uses the settings with which Confluent's registry parses a new schema. */
    static Schema parse(String text) {
        return new Schema.Parser(NameValidator.STRICT_VALIDATOR).setValidateDefaults(true).parse(text);
    }
}
