import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.StringReader;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.NoSuchAlgorithmException;
import java.security.URIParameter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;

/**
 * Generates files of properties, values of sasl.jaas.config and JAAS files, and prints what Java and Kafka read in each.
 *
 * <p>Arguments: a seed, and the number of cases of each kind. A line is JSON: the kind, the input's bytes as ISO 8859-1,
 * and the result, which is null if the input is refused. cli/tests/program/java_files.rs gives the same inputs to kraft.
 */
public final class Cases {
    private static final String[] OF_PROPERTIES = {
        "a", "b", "key", "u", "t", "=", "=", ":", " ", " ", "\t", "\f", "\013", "\n", "\n", "\n", "\r", "\r\n", "\\", "\\",
        "\\\\", "\\\n", "\\\r\n", "\\\r", "#", "!", "\\t", "\\n", "\\r", "\\f", "\\ ", "\\=", "\\u0041", "\\u00e4", "\\uD83D",
        "\\uDE00", "\\uD83D\\uDE00", "\\u00\\\n  41", "\u00e4", "\u00a0", "\u0085", "\u2028", "\uD83D\uDE00", "\0", "\"",
    };
    private static final String[] OF_QUOTES = {
        "a", "tulip", " ", "=", ";", "/", "/*", "//", "\\\"", "\\'", "\\\\", "\\t", "\\n", "\\r", "\\a", "\\b", "\\f", "\\v",
        "\\x", "\\u0041", "\\0", "\\101", "\\377", "\\477", "\\8", "7", "\\\n", "\u00e4", "\uD83D\uDE00", "{", "}", "$",
        "${known}", "${empty}", "${/}", "${{known}}", "@",
    };
    private static final String[] STRAY = {
        "\"", "'", ";", "=", "{", "}", "/", "*", "/*", "*/", "//", "\\", "\n", "\r", " ", "-", ".", "1", "-1.5.", "a", "@", "#",
        ",", "\u0085", "\u00a0", "\177", "\0", "${", "${unknown}", "\"\"", " 5=a ",
    };
    private static final String[] SECTIONS = {"KafkaServer", "KafkaClient", "inside.KafkaServer", "*"};

    private final Random random;

    private Cases(long seed) {
        random = new Random(seed);
    }

    public static void main(String[] arguments) throws IOException, ReflectiveOperationException {
        System.setProperty("known", "value");
        System.setProperty("empty", "");
        Cases cases = new Cases(Long.parseLong(arguments[0]));
        Path file = Files.createTempFile("jaas", ".conf");
        file.toFile().deleteOnExit();
        for (int left = Integer.parseInt(arguments[1]); left > 0; left--) {
            byte[] properties = cases.encoded(cases.properties());
            print("properties", properties, readProperties(properties));
            String value = cases.spoilt(cases.module() + cases.space());
            print("value", value.getBytes(UTF_8), readValue(value));
            byte[] sections = cases.encoded(cases.spoilt(cases.section() + cases.several(2, cases::section)));
            print("file", sections, readFile(Files.write(file, sections)));
        }
    }

    private String oneOf(String... choices) {
        return choices[random.nextInt(choices.length)];
    }

    private String several(int most, Supplier<String> part) {
        return Stream.generate(part).limit(random.nextInt(most + 1)).collect(Collectors.joining());
    }

    private byte[] encoded(String text) {
        return text.getBytes(random.nextInt(4) == 0 ? ISO_8859_1 : UTF_8);
    }

    private String properties() {
        return several(24, () -> random.nextInt(100) == 0 ? oneOf("\\u", "\\u+041", "\\u12") : oneOf(OF_PROPERTIES));
    }

    private String space() {
        return random.nextInt(5) > 0 ? " " : oneOf("\n", "\r\n", "\r", "\t", " /* a\n* */", "//;\n", "/a\r", "/\n;\n", "/**/");
    }

    private String quoted() {
        String quote = random.nextInt(12) == 0 ? "'" : "\"";
        return quote + several(4, () -> oneOf(OF_QUOTES)) + quote;
    }

    private String option() {
        String name = oneOf("a", "a", "user_b-1", "$c.d", "\u00e4", "\"a\"", "\"user_e@f\"");
        String value = random.nextInt(3) > 0 ? quoted() : oneOf("true", "x1", "a-b.c", "_", "a*");
        return space() + name + oneOf("=", "=", " = ") + value;
    }

    private String module() {
        String flag = oneOf("required", "REQUIRED", "Optional", "requisite", "\"sufficient\"");
        return oneOf("a.B", "a.B$C", "\"D\"") + space() + flag + several(3, this::option) + oneOf(";", " ;");
    }

    private String section() {
        String quote = oneOf("", "", "", "\"", "'");
        return quote + oneOf(SECTIONS) + quote + space() + "{" + several(2, () -> space() + module()) + "};" + space();
    }

    /** Half of the texts get stray signs, or lose letters. */
    private String spoilt(String text) {
        List<String> letters = new ArrayList<>(text.codePoints().mapToObj(Character::toString).toList());
        while (random.nextBoolean() && !letters.isEmpty()) {
            int at = random.nextInt(letters.size());
            if (random.nextInt(3) == 0) {
                letters.remove(at);
            } else {
                letters.add(at, oneOf(STRAY));
            }
        }
        return String.join("", letters);
    }

    /** All pairs in order. Valid UTF-8 is decoded, as kraft does; Kafka takes each file for ISO 8859-1. */
    private static String readProperties(byte[] bytes) throws IOException {
        List<String> pairs = new ArrayList<>();
        Properties properties = new Properties() {
            private static final long serialVersionUID = 1;

            @Override
            public Object put(Object key, Object value) {
                pairs.add(List.of(json(key), json(value)).toString());
                return null;
            }
        };
        String text = new String(bytes, UTF_8);
        try {
            if (Arrays.equals(text.getBytes(UTF_8), bytes)) {
                properties.load(new StringReader(text));
            } else {
                properties.load(new ByteArrayInputStream(bytes));
            }
        } catch (IllegalArgumentException refused) {
            return null;
        }
        return pairs.toString();
    }

    /** Kafka is called by reflection, so that the linter needs none of its libraries. */
    private static String readValue(String value) throws ReflectiveOperationException {
        Class<?> contexts = Class.forName("org.apache.kafka.common.security.JaasContext");
        Object password = Class.forName("org.apache.kafka.common.config.types.Password")
            .getConstructor(String.class).newInstance(value);
        Object context;
        try {
            context = contexts.getMethod("loadClientContext", Map.class).invoke(null, Map.of("sasl.jaas.config", password));
        } catch (InvocationTargetException failure) {
            if (failure.getCause() instanceof IllegalArgumentException) {
                return null;
            }
            throw failure;
        }
        return module((AppConfigurationEntry) ((List<?>) contexts.getMethod("configurationEntries").invoke(context)).get(0));
    }

    private static String readFile(Path file) {
        Configuration read;
        try {
            read = Configuration.getInstance("JavaLoginConfig", new URIParameter(file.toUri()));
        } catch (NoSuchAlgorithmException | IllegalArgumentException refused) {
            return null;
        }
        return object(Stream.of(SECTIONS).map(name -> {
            AppConfigurationEntry[] modules = read.getAppConfigurationEntry(name);
            return json(name) + ":" + (modules == null ? null : Stream.of(modules).map(Cases::module).toList());
        }));
    }

    /** Nobody asks for an option without a name. */
    private static String module(AppConfigurationEntry entry) {
        Stream<String> options = entry.getOptions().entrySet().stream()
            .filter(option -> option.getKey() != null)
            .map(option -> json(option.getKey()) + ":" + json(option.getValue()));
        return List.of(json(entry.getLoginModuleName()), object(options)).toString();
    }

    private static String object(Stream<String> members) {
        return members.sorted().collect(Collectors.joining(",", "{", "}"));
    }

    /** Half of a surrogate pair becomes U+FFFD, because Rust's texts cannot have one. */
    private static String json(Object text) {
        return text.toString().codePoints()
            .map(point -> Character.getType(point) == Character.SURROGATE ? 0xfffd : point)
            .flatMap(point -> Character.toString(point).chars())
            .mapToObj(Cases::escaped)
            .collect(Collectors.joining("", "\"", "\""));
    }

    private static String escaped(int unit) {
        int known = "\"\\\n\r\t".indexOf(unit);
        if (known >= 0) {
            return "\\" + "\"\\nrt".charAt(known);
        }
        return unit < ' ' || unit > '~' ? String.format("\\u%04x", unit) : Character.toString(unit);
    }

    private static void print(String kind, byte[] input, String result) {
        System.out.println(Arrays.asList(json(kind), json(new String(input, ISO_8859_1)), result));
    }
}
