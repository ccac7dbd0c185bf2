import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;

/** A reproduction. The file 12-deleted-records-return.java holds the subclass DeletedRecordsReturn. */
abstract class Fault extends Steps {
    static final TopicPartition ORDERS = new TopicPartition("orders", 0);
    static final TopicPartition PARCELS = new TopicPartition("parcels", 0);

    record Verdict(String outcome, String detail) {}

    /** Asserts each precondition with `require` or `await`, so that a run which missed its moment never says "gone". */
    abstract Verdict reproduce(Cluster cluster) throws Exception;

    static Verdict verdict(boolean there, String evidence) {
        return new Verdict(there ? "there" : "gone", evidence);
    }

    /** Says "there" for the expected error and "gone" for none. Any other error leaves the question open. */
    static Verdict verdictByError(Throwable error, Class<?>... expected) {
        if (error == null) {
            return verdict(false, "the client carried on without an error");
        }
        require(name(error) + " is the expected error", Stream.of(expected).anyMatch(type -> type.isInstance(error)));
        return verdict(true, name(error) + ": " + error.getMessage());
    }
}
