package kraft.test;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A running cluster: real brokers, one process each, which a test may kill. */
public final class Kafka implements AutoCloseable {
    /** How serious a finding is. */
    public enum Level { HAPPENED, AT_RISK, NOTE }

    /** A mistake of a client, such as the kind "weak-acks". The group is empty if it is about no group. */
    public record Finding(String kind, Level level, String client, String group, long count, String what,
        String evidence, String cure) {}

    /** In JSON: a name with its string or number, or the end of an object or array. */
    private static final Pattern TOKEN = Pattern.compile("\"([\\w.]+)\":\\s*(?:\"((?:[^\"\\\\]|\\\\.)*+)\"|(-?\\d+))|[}\\]]");
    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:u(\\p{XDigit}{4})|.)");
    private static final Pattern REGISTRY = Pattern.compile("\"schema_registry\":\"([^\"]*)\"");

    private final Process process;
    private final String dir;
    private final String schemaRegistry;
    private final boolean strict;
    private final List<String> allow;
    private volatile String bootstrap;

    private Kafka(Process process, String started, boolean strict, List<String> allow) {
        this.allow = allow;
        this.strict = strict;
        this.process = process;
        this.dir = field(started, "\"dir\":\"([^\"]*)\"");
        this.bootstrap = brokers(started);
        Matcher registry = REGISTRY.matcher(started);
        this.schemaRegistry = registry.find() ? registry.group(1) : "";
    }

    private static String brokers(String answer) {
        return field(answer, "\"bootstrap\":\\[([^]]*)]").replace("\"", "");
    }

    /** Topics are names, or "NAME:PARTITIONS"; settings are "KEY=VALUE". */
    public static Kafka start(int combined, String[] topics, String[] config) {
        return start(combined, topics, config, null, false);
    }

    /**
     * The fixture is a file of {@link #save}, a directory of TOPIC.jsonl files, or null. With report the clients are
     * observed, for {@link #findings}.
     */
    public static Kafka start(int combined, String[] topics, String[] config, Path fixture, boolean report) {
        return start(combined, topics, config, fixture, report, false, false);
    }

    /**
     * With chaos the cluster is broken where the clients work. With strict, {@link #close} fails for a finding other than
     * a note.
     */
    public static Kafka start(int combined, String[] topics, String[] config, Path fixture, boolean report, boolean chaos,
        boolean strict) {
        return start(combined, topics, config, fixture, report, chaos, strict, new String[0]);
    }

    /** Schemas are "SUBJECT=FILE", and are registered at the start. */
    public static Kafka start(int combined, String[] topics, String[] config, Path fixture, boolean report, boolean chaos,
        boolean strict, String[] schemas) {
        List<String> command = new ArrayList<>(List.of("--combined", String.valueOf(combined)));
        Stream.of(topics).forEach(topic -> command.addAll(List.of("--topic", topic)));
        Stream.of(config).forEach(setting -> command.addAll(List.of("--set", setting)));
        Stream.of(schemas).forEach(schema -> command.addAll(List.of("--schema", schema)));
        if (fixture != null) {
            command.addAll(List.of("--fixture", fixture.toString()));
        }
        if (report) {
            command.add("--report");
        }
        if (strict) {
            command.add("--strict");
        }
        if (chaos) {
            command.add("--chaos");
        }
        return up(command.toArray(String[]::new));
    }

    /**
     * Starts a cluster with any arguments of {@code kraft up --ephemeral}, and with "--strict" and "--allow", KIND. It has
     * three combined nodes, unless they ask for others.
     */
    public static Kafka up(String... arguments) {
        List<String> command = new ArrayList<>(List.of(Program.path(), "up", "--ephemeral", "--output", "json"));
        List<String> allow = new ArrayList<>();
        String previous = "";
        for (String word : arguments) {
            (word.matches("--allow(=.*)?") || previous.equals("--allow") ? allow : command).add(word);
            previous = word;
        }
        boolean strict = command.removeIf("--strict"::equals);
        if ((strict || !allow.isEmpty()) && !command.contains("--report")) {
            command.add("--report");
        }
        if (command.stream().noneMatch(word -> word.matches("--(combined|brokers|controllers)(=.*)?"))) {
            command.add("--combined=3");
        }
        try {
            Process process = new ProcessBuilder(command).start();
            String started = new BufferedReader(new InputStreamReader(process.getInputStream())).readLine();
            if (started == null) {
                throw new IllegalStateException(text(process.getErrorStream().readAllBytes()));
            }
            Kafka kafka = new Kafka(process, started, strict, allow);
            if (!allow.isEmpty()) {
                kafka.refuseUnknownKinds();
            }
            return kafka;
        } catch (IOException error) {
            throw new UncheckedIOException("cannot start kraft: install it, or set KRAFT to its path", error);
        }
    }

    private void refuseUnknownKinds() {
        try {
            findings();
        } catch (AssertionError refusal) {
            stop();
            throw new IllegalStateException(refusal.getMessage());
        }
    }

    public String bootstrapServers() {
        return bootstrap;
    }

    /** The URL of the schema registry. Empty if the kraft command has none. */
    public String schemaRegistryUrl() {
        return schemaRegistry;
    }

    /** The cluster's directory, with a folder for each node. */
    public Path dir() {
        return Path.of(dir);
    }

    /** All that a client needs to connect, in a new map. In a secure cluster it has the super user's certificate. */
    public Map<String, Object> properties() {
        return propertiesIn(run("status", "--properties=java", "--output=json"));
    }

    /** In a secure cluster, the user "app" or "admin" logs in with a password. */
    public Map<String, Object> properties(String user) {
        return propertiesIn(run("status", "--properties=java", "--output=json", "--user", user));
    }

    private static Map<String, Object> propertiesIn(String json) {
        Map<String, Object> properties = new HashMap<>();
        TOKEN.matcher(json).results().filter(it -> it.group(2) != null)
            .forEach(it -> properties.put(it.group(1), unescaped(it.group(2))));
        return properties;
    }

    /** Runs a kraft command on this cluster, and returns its output. */
    public String run(String... command) {
        List<String> whole = new ArrayList<>(List.of(Program.path()));
        whole.addAll(List.of(command));
        whole.addAll(List.of("--dir", dir));
        try {
            Process run = new ProcessBuilder(whole).redirectErrorStream(true).start();
            run.getOutputStream().close();
            String output = text(run.getInputStream().readAllBytes());
            if (run.waitFor() != 0) {
                throw new AssertionError(output);
            }
            return output;
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(error);
        }
    }

    private String runWith(Stream<String> more, String... command) {
        return run(Stream.concat(Stream.of(command), more).toArray(String[]::new));
    }

    private void on(Which[] which, String... command) {
        runWith(Stream.of(which).map(it -> it.argument), command);
    }

    /** Ends the leader of a partition, such as "orders/0", as kill -9 does. It starts again. */
    public void killLeader(String partition) {
        run("kill", "--leader", partition);
    }

    public void killController() {
        run("kill", "--controller");
    }

    public void killCoordinator(String group) {
        run("kill", "--coordinator", group);
    }

    public void kill(int node) {
        run("kill", String.valueOf(node));
    }

    /** Ends these nodes at once. They start again. */
    public void kill(Which... which) {
        on(which, "kill");
    }

    /** Ends nodes, which stay down until {@link #restart}. */
    public void killStayDown(Which... which) {
        on(which, "kill", "--stay-down");
    }

    /** Ends nodes, which lose the records that they have not synced. They start again. */
    public void powerFailure(Which... which) {
        on(which, "kill", "--power-failure");
    }

    /** Ends brokers, which start again without the logs of their topics. */
    public void loseDisk(Which... which) {
        on(which, "kill", "--lose-disk");
    }

    /** Stops nodes in order and starts them, or starts those that are down. */
    public void restart(Which... which) {
        on(which, "restart");
    }

    /** Restarts all nodes, one after the other. */
    public void roll() {
        run("roll");
    }

    /** The node stops responding, and keeps its connections, until {@link #resume}. */
    public void pause(int node) {
        run("pause", String.valueOf(node));
    }

    public void pause(Which... which) {
        on(which, "pause");
    }

    public void resume() {
        run("resume");
    }

    /** Nothing is delivered any more between this node and the others. */
    public void cut(int node) {
        run("cut", String.valueOf(node));
    }

    /** Nothing is delivered any more between these nodes. */
    public void cut(int node, int other) {
        run("cut", String.valueOf(node), String.valueOf(other));
    }

    public void cut(Which... which) {
        on(which, "cut");
    }

    /** Cuts a node off from the others, and from clients. */
    public void cutWithClients(Which which) {
        run("cut", which.argument, "--clients");
    }

    /** Drops what one node sends to another. */
    public void cutOneWay(int from, int to) {
        run("cut", String.valueOf(from), String.valueOf(to), "--one-way");
    }

    /** Each sync of this node takes longer. */
    public void slowDisk(Which which, Duration delay) {
        run("slow", which.argument, delay.toMillis() + "ms", "--disk");
    }

    /** Everything arrives later at this node. */
    public void slow(int node, Duration delay) {
        slow(Which.node(node), delay);
    }

    public void slow(Which which, Duration delay) {
        run("slow", which.argument, delay.toMillis() + "ms");
    }

    /** The next requests get an error: "produce", "orders/0", "NOT_LEADER_OR_FOLLOWER". */
    public void answer(String api, String of, String error, int times) {
        run("answer", api, of, error, "--times", String.valueOf(times));
    }

    /** The next requests take effect, and get an error as if their responses were lost. */
    public void answerExecuted(String api, String of, String error, int times) {
        run("answer", api, of, error, "--times", String.valueOf(times), "--executed");
    }

    /** Requests wait at the brokers until {@link #heal}: "offset-commit", "billing". */
    public void hold(String api, String of) {
        run("hold", api, of);
    }

    /** All requests of an API wait at the brokers until {@link #heal}. */
    public void holdAll(String api) {
        run("hold", api);
    }

    /** Requests take effect, and their responses wait until {@link #heal}. */
    public void holdExecuted(String api, String of) {
        run("hold", api, of, "--executed");
    }

    /** Ends all cuts, delays, holds and ordered answers, and resumes paused nodes. */
    public void heal() {
        run("heal");
    }

    /** Adds a "broker" or a "controller", and returns its id. A broker is empty until {@link #balance}. */
    public int add(String role) {
        String answer = run("add", role, "--output", "json");
        bootstrap = brokers(answer);
        return Integer.parseInt(field(answer, "\"id\":([0-9]+)"));
    }

    /** Moves a node's replicas to others, and removes it. */
    public void remove(int node) {
        bootstrap = brokers(run("remove", String.valueOf(node), "--drain", "--output", "json"));
    }

    /** Evens out replicas and leaders among the brokers. */
    public void balance() {
        run("balance");
    }

    /** Skips time. Returns when all that becomes due is done: retention, compaction, timeouts. */
    public void advance(Duration time) {
        run("clock", "advance", time.toMillis() + "ms");
    }

    /** Compacts a topic now. Tombstones stay for their delete.retention.ms. */
    public void compact(String topic) {
        run("topics", "compact", topic);
    }

    /** Writes the topics and the groups' offsets to a file, for {@link KafkaTest#fixture}. */
    public void save(Path file) {
        run("fixture", "save", file.toString());
    }

    /** What the clients have done wrong so far. Needs {@link KafkaTest#report}. */
    public List<Finding> findings() {
        String report = runWith(allow.stream(), "report", "--output", "json");
        Matcher token = TOKEN.matcher(field(report, "(?s)\"findings\":\\s*\\[(.*)"));
        List<Finding> findings = new ArrayList<>();
        Map<String, String> fields = new HashMap<>();
        while (token.find() && !token.group().equals("]")) {
            if (token.group().equals("}")) {
                Level level = Level.valueOf(fields.get("level").replace('-', '_').toUpperCase(Locale.ROOT));
                findings.add(new Finding(fields.get("kind"), level, fields.get("client"), fields.get("group"),
                    Long.parseLong(fields.get("count")), fields.get("what"), fields.get("evidence"), fields.get("cure")));
                fields.clear();
            } else {
                fields.put(token.group(1), token.group(2) == null ? token.group(3) : unescaped(token.group(2)));
            }
        }
        return findings;
    }

    /** Waits until all replicas of all topics are in sync. */
    public void awaitInSync() {
        run("wait");
    }

    /** Fails if an acknowledged record is lost, or another guarantee is broken. */
    public void verify() {
        runWith(allow.stream(), "status", "--verify");
    }

    /** Ends all faults, starts the nodes that are down, and waits until all replicas are in sync. */
    public void restore() {
        run("heal", "--all");
    }

    /** Ends the chaos and all faults, starts the nodes that are down, verifies, and gives the strict verdict. */
    public void conclude() {
        runWith(Stream.concat(allow.stream(), Stream.ofNullable(strict ? "--strict" : null)), "heal", "--chaos", "--verify");
    }

    /** The nodes' states and last log lines, and the findings. It ends the chaos, to list its faults. */
    public String diagnosis() {
        try {
            return run("status", "--diagnose");
        } catch (AssertionError error) {
            // It must not hide the failure that it is to explain.
            return error.getMessage();
        }
    }

    /** Ends the cluster, after {@link #conclude}. */
    @Override
    public void close() {
        try {
            conclude();
        } finally {
            stop();
        }
    }

    /** Ends the cluster without a verdict. */
    public void stop() {
        try {
            process.getOutputStream().close();
            process.waitFor();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
        }
    }

    private static String field(String json, String pattern) {
        Matcher found = Pattern.compile(pattern).matcher(json);
        if (!found.find()) {
            throw new IllegalStateException("kraft has answered " + json);
        }
        return found.group(1);
    }

    private static String unescaped(String json) {
        return ESCAPE.matcher(json).replaceAll(escape -> Matcher.quoteReplacement(switch (escape.group().charAt(1)) {
            case 'u' -> Character.toString(Integer.parseInt(escape.group(1), 16));
            case '/' -> "/";
            default -> escape.group().translateEscapes();
        }));
    }

    private static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8);
    }
}
