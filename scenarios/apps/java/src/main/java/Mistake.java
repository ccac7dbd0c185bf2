import java.util.List;

/** Reads `--mistake NAME` from the command line. */
final class Mistake {
    private Mistake() {}

    /** Returns the name, or "" for the right version. */
    static String parse(String[] arguments, String... names) {
        if (arguments.length == 0) {
            return "";
        }
        if (arguments.length != 2 || !arguments[0].equals("--mistake") || !List.of(names).contains(arguments[1])) {
            System.err.println("error: the only option is --mistake " + String.join("|", names));
            System.exit(2);
        }
        return arguments[1];
    }
}
