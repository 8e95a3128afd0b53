package kraft.test;

/** Selects a node, by its id or by its role at this moment. */
public final class Which {
    final String argument;

    private Which(String argument) {
        this.argument = argument;
    }

    public static Which node(int id) {
        return new Which(String.valueOf(id));
    }

    /** The leader of a partition, such as "orders/0". */
    public static Which leader(String partition) {
        return new Which("--leader=" + partition);
    }

    /** The active controller. */
    public static Which controller() {
        return new Which("--controller");
    }

    public static Which coordinatorOf(String group) {
        return new Which("--coordinator=" + group);
    }
}
