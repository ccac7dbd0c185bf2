package trial.junit;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.io.File;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.testkit.engine.EngineTestKit;

/** Runs the classes below as tests, and looks at what they leave. */
class LifecycleTest {
    @TempDir File reports;

    @Test
    void onlyAFailedTestKeepsItsRecording() throws Exception {
        List<Throwable> failures = run(OneEach.class);

        File[] kept = reports.listFiles();
        assertEquals(1, kept.length);
        Path recording = kept[0].toPath().resolve("session.trial");
        assertEquals(1, failures.size());
        assertTrue(failures.getFirst().getSuppressed()[0].getMessage().contains(recording.toString()));

        Process replay = Binary.start(Binary.command(List.of("replay", recording.toString())).directory(reports));
        assertTrue(new String(replay.getInputStream().readAllBytes()).contains("identical to the recording"));
    }

    @Test
    void onlyAFailedTestKeepsItsReports() {
        assertEquals(1, run(Reports.class).size());

        assertEquals(1, reports.list().length);
        assertTrue(reports.list()[0].startsWith("Reports-red-"));
    }

    @Test
    void aStaticClusterLastsForItsClass() {
        assertEquals(List.of(), run(Shared.class));

        assertEquals(1, Shared.RECORDINGS.size());
        assertThrows(TrialException.class, Shared.KAFKA::bootstrapServers);
        assertEquals(0, reports.list().length);
    }

    @Test
    void aBadConfigGetsTheMessageOfTheBinary() {
        String message = run(Misspelled.class).getFirst().getMessage();
        assertTrue(message.contains("min.insync.replicas"), message);
    }

    @Test
    void aVerdictOnTheClusterFailsNoTestAndKeepsTheRecording() {
        assertEquals(List.of(), run(Unjudged.class));

        assertEquals(1, reports.list().length);
    }

    private List<Throwable> run(Class<?> tests) {
        return EngineTestKit.engine("junit-jupiter").selectors(selectClass(tests))
                .configurationParameter("trial.report", reports.toString())
                .execute().allEvents().failed().stream()
                .map(event -> event.getRequiredPayload(TestExecutionResult.class).getThrowable().orElseThrow())
                .toList();
    }

    static class OneEach {
        @RegisterExtension final TrialCluster kafka = new TrialCluster();

        @Test
        void green() {}

        @Test
        void red() {
            fail();
        }
    }

    @ExtendWith(TrialExtension.class)
    static class Reports {
        @Test
        void green(Trial trial) {}

        @Test
        void red(Trial trial) {
            fail();
        }
    }

    static class Shared {
        static final Set<Path> RECORDINGS = new HashSet<>();
        @RegisterExtension static final TrialCluster KAFKA = new TrialCluster().brokers(1);

        @Test
        void outer() {
            RECORDINGS.add(KAFKA.recording());
        }

        @Nested
        class Inner {
            @Test
            void inner() {
                RECORDINGS.add(KAFKA.recording());
            }
        }
    }

    static class Unjudged {
        @RegisterExtension final TrialCluster kafka = new TrialCluster().scenario("leader-crash");

        /** The session ends before the scenario's fault. */
        @Test
        void green() throws Exception {
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", kafka.bootstrapServers()))) {
                admin.listTopics().names().get();
            }
        }
    }

    static class Misspelled {
        @RegisterExtension final TrialCluster kafka = new TrialCluster().config("min.insync.replica", 1);

        @Test
        void neverRuns() {}
    }
}
