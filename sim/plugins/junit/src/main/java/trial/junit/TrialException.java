package trial.junit;

/** Trial is missing, refused its input, or ended unexpectedly. */
public final class TrialException extends RuntimeException {
    private static final long serialVersionUID = 1;

    TrialException(String message) {
        super(message);
    }

    TrialException(String message, Throwable cause) {
        super(message + ": " + cause.getMessage(), cause);
    }
}
