import javax.sql.DataSource;
import org.slf4j.LoggerFactory;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.kafka.autoconfigure.KafkaAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.backoff.FixedBackOff;
import tools.jackson.databind.ObjectMapper;

/** Books each payment of `in` once in PostgreSQL: it adds the entry, and marks the id as seen in the same transaction. */
// @SpringBootApplication would search the class path at each of a test's many starts.
@SpringBootConfiguration(proxyBeanMethods = false)
@ImportAutoConfiguration({DataSourceAutoConfiguration.class, KafkaAutoConfiguration.class})
public class Ledger {
    record Payment(long id, long amount) {}

    private final ObjectMapper json = new ObjectMapper();
    private final JdbcTemplate jdbc;
    private final TransactionTemplate transaction;
    private final String mistake;

    public static void main(String[] args) {
        if (!String.join(" ", args).matches("|--mistake (two-transactions|swallow-error)")) {
            System.err.println("usage: Ledger [--mistake two-transactions|swallow-error]");
            System.exit(2);
        }
        SpringApplication.run(Ledger.class, args);
    }

    Ledger(DataSource database, ApplicationArguments arguments) {
        jdbc = new JdbcTemplate(database);
        transaction = new TransactionTemplate(new JdbcTransactionManager(database));
        mistake = String.join("", arguments.getNonOptionArgs());
    }

    /** The default handler skips a record after ten attempts, so a long outage of the database would lose payments. */
    @Bean
    static DefaultErrorHandler errorHandler() {
        return new DefaultErrorHandler(new FixedBackOff(1000, FixedBackOff.UNLIMITED_ATTEMPTS));
    }

    @KafkaListener(topics = "in", groupId = "ledger")
    void handle(String value) {
        Payment payment = json.readValue(value, Payment.class);

        try {
            if (mistake.equals("two-transactions")) {
                enterAndMark(payment);
            } else {
                transaction.executeWithoutResult(status -> enterAndMark(payment));
            }
        } catch (RuntimeException error) {
            LoggerFactory.getLogger(Ledger.class).warn("booking {}: {}", payment.id(), error.getMessage());
            if (!mistake.equals("swallow-error")) {
                throw error;
            }
        }
    }

    /** If two instances race, the key of `seen` fails the second transaction. */
    private void enterAndMark(Payment payment) {
        if (jdbc.queryForList("SELECT 1 FROM seen WHERE id = ?", payment.id()).isEmpty()) {
            jdbc.update("INSERT INTO entries VALUES (?, ?)", payment.id(), payment.amount());
            jdbc.update("INSERT INTO seen VALUES (?)", payment.id());
        }
    }
}
