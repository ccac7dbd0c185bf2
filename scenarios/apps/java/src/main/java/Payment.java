import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import java.io.IOException;
import java.io.UncheckedIOException;

/** An input, such as {"id": 7, "amount": 5}. */
final class Payment {
    private static final JsonFactory JSON = new JsonFactory();

    final long id;
    final long amount;

    private Payment(long id, long amount) {
        this.id = id;
        this.amount = amount;
    }

    static Payment parse(String text) {
        try (JsonParser parser = JSON.createParser(text)) {
            long id = 0;
            long amount = 0;
            while (parser.nextValue() != null) {
                if ("id".equals(parser.currentName())) {
                    id = parser.getLongValue();
                } else if ("amount".equals(parser.currentName())) {
                    amount = parser.getLongValue();
                }
            }
            return new Payment(id, amount);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
