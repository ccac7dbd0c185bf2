package trial.junit;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** One right and one wrong application, with the try that tells them apart. */
@ExtendWith(TrialExtension.class)
class ApplicationTest {
    @Test
    void theRightPipelinePasses(Trial trial) {
        Verdict verdict = trial.main(Pipeline.class).in("in").out("out").option("--only", "kill-after:EndTxn").test();

        assertTrue(Files.exists(Path.of(verdict.report())));
    }

    @Test
    void theWrongPipelineFailsWithItsMistake(Trial trial) {
        Application wrong = trial.main(Pipeline.class, "wrong").in("in").out("out").option("--only", "kill-after:EndTxn");

        String message = assertThrows(AssertionError.class, wrong::test).getMessage();
        assertTrue(message.contains("written twice") && message.contains("outside the transaction"), message);
    }
}
