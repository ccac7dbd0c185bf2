import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.text.ParseException;
import java.text.SimpleDateFormat;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Date;
import java.util.Locale;
import java.util.TimeZone;
import java.util.regex.Pattern;

/** Answers the question in the first columns of each row, and compares that with the rest of the row. */
public class Answers {
    interface Oracle {
        String answer(String[] question) throws IOException, ParseException;
    }

    static final ObjectMapper JACKSON = new ObjectMapper();
    static Path folder;
    static boolean renews;
    static int differences;

    public static void main(String[] args) throws IOException {
        folder = Path.of(args[0]);
        renews = Arrays.asList(args).contains("--renew");

        check("patterns.tsv", 2, row -> {
            var matcher = Pattern.compile(row[0]).matcher(row[1]);
            return matcher.matches() + "\t" + matcher.replaceAll("<$0>");
        });
        check("dates-written.tsv", 2, row -> dateFormat(row[0]).format(new Date(Long.parseLong(row[1]))));
        check("dates-read.tsv", 2, row -> Long.toString(dateFormat(row[0]).parse(row[1]).getTime()));
        check("json.tsv", 1, row -> {
            byte[] text = row[0].replace("<TAB>", "\t").getBytes(StandardCharsets.UTF_8);
            return JACKSON.readTree(text).toString();
        });

        System.out.printf("Java %s, Jackson %s: %d rows differ%n", Runtime.version(), JACKSON.version(), differences);
        System.exit(differences == 0 || renews ? 0 : 1);
    }

    static void check(String list, int questionColumns, Oracle oracle) throws IOException {
        var rows = new ArrayList<String>();
        for (String row : Files.readAllLines(folder.resolve(list))) {
            String due = row.startsWith("#") ? row : answered(Arrays.copyOf(row.split("\t"), questionColumns), oracle);
            if (!due.equals(row)) {
                differences++;
                System.out.printf("%s has   %s%n%s needs %s%n", list, row, list, due);
            }
            rows.add(due);
        }
        if (renews) {
            Files.write(folder.resolve(list), rows);
        }
    }

    static String answered(String[] question, Oracle oracle) {
        try {
            return String.join("\t", question) + "\t" + oracle.answer(question);
        } catch (IllegalArgumentException | IOException | ParseException refusal) {
            return String.join("\t", question) + "\tinvalid";
        }
    }

    static SimpleDateFormat dateFormat(String pattern) {
        var format = new SimpleDateFormat(pattern, Locale.US);
        format.setTimeZone(TimeZone.getTimeZone("UTC"));
        return format;
    }
}
