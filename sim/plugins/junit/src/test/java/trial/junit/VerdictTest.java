package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** What the extension makes of each answer of {@code trial test}, which a stand-in gives. */
@ExtendWith(TrialExtension.class)
class VerdictTest {
    private static final String ANSWER = """
            {"schema": "trial.test/1", "app": "app", "promise": "exactly-once", "verdict": "%s", "why": "Twice.", "fix": "Mend it.",
             "repeat": null, "tries": [{"name": "kill", "outcome": "harmed"}, {"name": "pause", "outcome": "held"}]}""";

    private final String binary = System.getProperty(Binary.PROPERTY);
    @TempDir Path folder;

    @AfterEach
    void restoreBinary() {
        System.getProperties().compute(Binary.PROPERTY, (key, standIn) -> binary);
    }

    @Test
    void optionsBecomeFlags(Trial trial) throws IOException {
        standIn(0, ANSWER.formatted("pass"));
        trial.command("app", "two words").in("a").out("b").option("--ordered").option("--seed", 7).test();

        List<String> arguments = Files.readAllLines(folder.resolve("arguments"));
        assertEquals(List.of("--in=a", "--out=b", "--ordered", "--seed=7", "--", "app", "two words"), arguments.subList(3, 10));
    }

    @Test
    void aRedVerdictFailsTheTestWithItsReasons(Trial trial) throws IOException {
        standIn(1, ANSWER.formatted("fail"));

        AssertionError failure = assertThrows(AssertionError.class, trial.command("app")::test);
        assertEquals("app: FAIL (exactly-once), in 1 of 2 test cases\n  WHY     Twice.\n  FIX     Mend it.", failure.getMessage());
    }

    @Test
    void inconclusiveIsNeitherGreenNorRed(Trial trial) throws IOException {
        standIn(2, ANSWER.formatted("inconclusive"));

        assertFalse(trial.command("app").judge().failed());
        assertTrue(assertThrows(AssertionError.class, trial.command("app")::test).getMessage().contains("INCONCLUSIVE"));
    }

    @Test
    void anythingElseIsAnError(Trial trial) throws IOException {
        standIn(2, "");
        assertError("the message", trial);
        standIn(2, ANSWER.formatted("pass"));
        assertError("the message", trial);
        standIn(0, "{\"schema\": \"trial.test/2\"}");
        assertError("same release", trial);
        System.setProperty(Binary.PROPERTY, "no/such/file");
        assertError("put it on PATH", trial);
    }

    private static void assertError(String part, Trial trial) {
        String message = assertThrows(TrialException.class, trial.command("app")::judge).getMessage();
        assertTrue(message.contains(part), message);
    }

    private void standIn(int code, String answer) throws IOException {
        Path program = Files.writeString(folder.resolve("trial"), """
                #!/bin/sh
                printf '%%s\\n' "$@" >"$(dirname "$0")/arguments"
                echo '%s'
                echo 'the message' >&2
                exit %s
                """.formatted(answer, code));
        assertTrue(program.toFile().setExecutable(true));
        System.setProperty(Binary.PROPERTY, program.toString());
    }
}
