package trial.junit;

import java.util.List;
import java.util.Map;
import trial.internal.Json;

/**
 * The result of {@code trial test --json}. The verdict is {@code pass}, {@code fail} or {@code inconclusive}. {@code why},
 * {@code fix}, {@code repeat} and {@code report} may be null.
 */
public record Verdict(String app, String promise, String verdict, String why, String fix, String repeat,
        List<String> checked, List<String> notChecked, String report, List<Try> tries) {

    /** One run with one fault. The outcome is {@code held}, {@code harmed}, {@code stuck} or {@code missed}. */
    public record Try(String name, String outcome, String why, String fix, String repeat, String session) {}

    public boolean passed() {
        return verdict.equals("pass");
    }

    /** True if the application broke its promise. An inconclusive test has neither passed nor failed. */
    public boolean failed() {
        return verdict.equals("fail");
    }

    @Override
    public String toString() {
        String headline = "%s: %s (%s)".formatted(app, passed() ? "pass" : failed() ? "FAIL" : "INCONCLUSIVE", promise);
        if (failed()) {
            long red = tries.stream().filter(attempt -> List.of("harmed", "stuck").contains(attempt.outcome())).count();
            headline += ", in " + red + " of " + tries.size() + " test cases";
        }
        return headline + row("WHY", why) + row("FIX", fix) + row("repeat", repeat) + row("report", report);
    }

    static Verdict of(Map<String, Object> json) {
        List<Try> tries = Json.objects(json, "tries").stream()
                .map(attempt -> new Try(text(attempt, "name"), text(attempt, "outcome"), text(attempt, "why"),
                        text(attempt, "fix"), text(attempt, "repeat"), text(attempt, "session")))
                .toList();
        return new Verdict(text(json, "app"), text(json, "promise"), text(json, "verdict"), text(json, "why"), text(json, "fix"),
                text(json, "repeat"), Json.list(json, "checked"), Json.list(json, "not_checked"), text(json, "report"), tries);
    }

    private static String text(Map<String, Object> json, String key) {
        return (String) json.get(key);
    }

    private static String row(String label, String text) {
        return text == null ? "" : "\n  %-7s %s".formatted(label, text);
    }
}
