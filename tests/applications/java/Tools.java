import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.util.*;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.common.utils.Exit;

/** Runs Kafka's tools in one JVM. For each line "SECONDS CLASS ARGUMENT..." it prints "END,OUTPUT", the output in base64. */
public class Tools {
    /** Takes the place of the end of the process. */
    static class Ended extends Error {
        private static final long serialVersionUID = 1;

        Ended() {
            super(null, null, false, false);
        }
    }

    static final AtomicReference<String> END = new AtomicReference<>();

    public static void main(String[] arguments) throws Exception {
        PrintStream answers = System.out;
        var lines = new BufferedReader(new InputStreamReader(System.in));
        var output = new ByteArrayOutputStream();
        System.setIn(InputStream.nullInputStream());
        System.setOut(new PrintStream(output, true));
        System.setErr(System.out);
        Exit.setExitProcedure((code, message) -> {
            END.compareAndSet(null, "exit " + code);
            throw new Ended();
        });
        Exit.setShutdownHookAdder((name, hook) -> {});
        for (String line; (line = lines.readLine()) != null; ) {
            String[] words = line.split(" +");
            END.set(null);
            output.reset();
            var tool = new Thread(() -> run(words[1], Arrays.copyOfRange(words, 2, words.length)));
            tool.start();
            tool.join(1000 * Long.parseLong(words[0]));
            if (tool.isAlive()) {
                END.compareAndSet(null, "still running");
                tool.interrupt();
                tool.join(3000);
            }
            answers.println(END.get() + "," + Base64.getEncoder().encodeToString(output.toByteArray()));
        }
        Runtime.getRuntime().halt(0);
    }

    static void run(String name, String[] arguments) {
        boolean isWhole = name.startsWith("kafka.") || name.startsWith("org.") || name.equals("Compressible");
        try {
            var main = Class.forName(isWhole ? name : "org.apache.kafka.tools." + name).getMethod("main", String[].class);
            main.setAccessible(true);
            main.invoke(null, (Object) arguments);
            END.compareAndSet(null, "exit 0");
        } catch (ReflectiveOperationException failure) {
            // A JVM ends with 1 after an exception.
            if (END.compareAndSet(null, failure instanceof InvocationTargetException ? "exit 1" : "no such tool")) {
                System.out.println(Objects.requireNonNullElse(failure.getCause(), failure));
            }
        }
    }
}
