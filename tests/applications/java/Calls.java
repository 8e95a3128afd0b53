import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;

/** Judges calls of Admin by their results as text, and knows which methods were not called. */
final class Calls {
    private static final Set<String> LOCAL =
        Set.of("close", "metrics", "registerMetricForSubscription", "unregisterMetricFromSubscription");

    private final boolean isKraft;
    private final Set<String> called = new HashSet<>();
    private int failed;

    Calls(boolean isKraft) {
        this.isKraft = isKraft;
    }

    Admin watch(Admin admin) {
        Class<?>[] interfaces = {Admin.class};
        return (Admin) Proxy.newProxyInstance(Admin.class.getClassLoader(), interfaces, (proxy, method, arguments) -> {
            called.add(method.getName());
            try {
                return method.invoke(admin, arguments);
            } catch (InvocationTargetException failure) {
                throw failure.getCause();
            }
        });
    }

    /** A call that has no result. */
    void works(String name, Callable<?> call) {
        gives(name, "^null$", call);
    }

    void gives(String name, String pattern, Callable<?> call) {
        verdict("ok", name, pattern, result(call));
    }

    /** A call that changes nothing. It is repeated, because its broker may not yet know the last change. */
    void shows(String name, String pattern, Callable<?> call) throws InterruptedException {
        for (int count = 0; count < 25 && !matches(pattern, result(call)); count++) Thread.sleep(200);
        gives(name, pattern, call);
    }

    void refused(String name, String exception, Callable<?> call) {
        gives(name, "^throws " + exception + "Exception", call);
    }

    /** A call for which kraft is known to give something else than Kafka. */
    void differs(String name, String ofKafka, String ofKraft, Callable<?> call) {
        verdict(isKraft ? "lacking" : "ok", name, isKraft ? ofKraft : ofKafka, result(call));
    }

    void end() {
        var methods = Arrays.stream(Admin.class.getMethods()).filter(it -> !Modifier.isStatic(it.getModifiers()));
        var names = new TreeSet<>(methods.map(Method::getName).filter(it -> !LOCAL.contains(it)).toList());
        int count = names.size();
        names.removeAll(called);
        recipe.Recipe.expect("of " + count + " methods these were not called", Set.of(), names);
        recipe.Recipe.expect("calls that failed", 0, failed);
    }

    private void verdict(String word, String name, String pattern, String result) {
        if (matches(pattern, result)) {
            System.out.println(word + ": " + name + ": " + result.substring(0, Math.min(result.length(), 100)));
        } else {
            failed++;
            System.out.println("FAILED: " + name + ": not /" + pattern + "/ but " + result);
        }
    }

    private static boolean matches(String pattern, String result) {
        return result.startsWith("throws ") == pattern.startsWith("^throws ") && Pattern.compile(pattern).matcher(result).find();
    }

    private static String result(Callable<?> call) {
        try {
            Object result = call.call();
            return String.valueOf(result instanceof Future<?> future ? future.get(60, TimeUnit.SECONDS) : result);
        } catch (Exception failure) {
            Throwable cause = failure instanceof ExecutionException ? failure.getCause() : failure;
            return "throws " + cause.getClass().getSimpleName() + ": " + cause.getMessage();
        }
    }
}
