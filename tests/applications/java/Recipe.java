package recipe;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.concurrent.Callable;

/** What all programs need: the cluster, faults and verdicts. */
public final class Recipe {
    public interface Program {
        void run() throws Exception;
    }

    private Recipe() {}

    /** Runs a program, and ends the process with its verdict, whatever threads are left. */
    public static void judge(Program program) {
        try {
            program.run();
        } catch (Throwable failure) {
            fail(failure);
        }
        Runtime.getRuntime().halt(0);
    }

    public static void fail(Throwable failure) {
        System.out.println("FAILED: " + failure);
        failure.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    /** The properties with which clients connect, and these keys and values. */
    public static Map<String, Object> client(Object... pairs) throws IOException {
        var file = new Properties();
        try (var reader = Files.newBufferedReader(Path.of("client.properties"))) {
            file.load(reader);
        }
        var all = new HashMap<String, Object>();
        file.forEach((key, value) -> all.put((String) key, value));
        for (int at = 0; at < pairs.length; at += 2) all.put((String) pairs[at], pairs[at + 1]);
        return all;
    }

    public static String bootstrap() throws IOException {
        return (String) client().get("bootstrap.servers");
    }

    /** Kills a node of a cluster that is whole. It is started again at once. */
    public static void kill(String option, String name) throws IOException, InterruptedException {
        // Apache Kafka runs as a single node.
        if (System.getenv("KRAFT_DIR") == null) return;
        kraft("wait");
        kraft("kill", option, name);
        System.out.println("ok: kill " + option + " " + name);
    }

    private static void kraft(String... arguments) throws IOException, InterruptedException {
        var command = new ArrayList<>(List.of(System.getenv("KRAFT")));
        command.addAll(List.of(arguments));
        if (new ProcessBuilder(command).inheritIO().start().waitFor() != 0) throw new AssertionError(command);
    }

    public static void expect(String what, Object expected, Object found) {
        if (!Objects.equals(expected, found)) throw new AssertionError(what + ": " + found + " instead of " + expected);
        System.out.println("ok: " + what + ": " + found);
    }

    public static <T> void eventually(String what, T expected, Callable<T> question) throws Exception {
        var deadline = Instant.now().plusSeconds(300);
        T found;
        while (!expected.equals(found = question.call()) && Instant.now().isBefore(deadline)) Thread.sleep(200);
        expect(what, expected, found);
    }
}
