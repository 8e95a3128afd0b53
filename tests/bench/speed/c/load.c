/* A client that costs little: writers that repeat prepared requests, and consumers, all of one server on loopback.
 *
 *     load NAME=VALUE...          the names are in `parse`, and load.py describes them
 *
 * It connects, prints "ready", and waits for a line. Then it runs, prints one line of JSON, and keeps its connections until
 * its input ends. So the caller can measure the servers during the run alone. An error code in any response ends it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>

#include "consumer.h"
#include "net.h"
#include "wire.h"

enum { MAX_IN_FLIGHT = 64, MAX_EVENTS = 256, MAX_WAIT_MS = 500 };
static const int64_t SECOND_NS = 1000000000;
/* How long after the end of the run responses may take. */
static const int64_t PATIENCE_NS = 60 * SECOND_NS;

typedef struct {
    int socket;
    Inbox inbox;
    /* NULL for a writer. */
    Consumer *consumer;
    long sent;
    long answered;
    int64_t sent_ns[MAX_IN_FLIGHT];
} Client;

typedef struct {
    int64_t *values;
    long count;
    long capacity;
} Series;

static struct {
    long port;
    long milliseconds;
    long max_requests;
    long writers;
    long in_flight;
    long per_second;
    long consumers;
} options;
static Subscription subscription;

static uint8_t *requests;
static size_t requests_size;
static size_t next_request;

/* The writers, then the consumers. */
static Client *clients;
static int64_t began_ns;
static long writes_answered;
static long fetches_in_flight;
static long fetched_records;
static long fetched_bytes;
/* When each write was due. */
static Series writes_ns;
static Series latencies_ns;

static int64_t now_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * SECOND_NS + now.tv_nsec;
}

static void push(Series *series, int64_t value) {
    if (series->count == series->capacity) {
        series->capacity = 2 * series->capacity + 4096;
        series->values = resized(series->values, series->capacity * sizeof value);
    }
    series->values[series->count++] = value;
}

static void read_requests(const char *path) {
    FILE *file = fopen(path, "rb");
    if (!file || fseek(file, 0, SEEK_END) != 0) {
        fail_system(path);
    }
    requests_size = ftell(file);
    requests = zeroed(1, requests_size);
    rewind(file);
    if (fread(requests, 1, requests_size, file) != requests_size) {
        fail_system(path);
    }
    fclose(file);
}

static void parse(char *argument) {
    const struct {
        const char *name;
        long *value;
    } numbers[] = {
        {"port", &options.port},
        {"milliseconds", &options.milliseconds},
        {"max_requests", &options.max_requests},
        {"writers", &options.writers},
        {"in_flight", &options.in_flight},
        {"per_second", &options.per_second},
        {"consumers", &options.consumers},
        {"partitions", &subscription.partitions},
        {"first_offset", &subscription.first_offset},
        {"wants_session", &subscription.wants_session},
        {"replays", &subscription.replays},
    };
    const char *name = strsep(&argument, "=");
    if (!argument) {
        fail("usage: load NAME=VALUE...");
    }
    if (strcmp(name, "requests") == 0) {
        read_requests(argument);
        return;
    }
    if (strcmp(name, "topic") == 0) {
        subscription.topic = argument;
        return;
    }
    for (size_t index = 0; index < sizeof numbers / sizeof *numbers; index++) {
        if (strcmp(name, numbers[index].name) == 0) {
            *numbers[index].value = atol(argument);
            return;
        }
    }
    fprintf(stderr, "there is no option %s\n", name);
    exit(1);
}

static void require_success(const char *api, int16_t error) {
    if (error != 0) {
        fprintf(stderr, "%s has failed with the error code %d\n", api, error);
        exit(1);
    }
}

static void send_write(Client *writer, int64_t due_ns) {
    const uint8_t *frame = requests + next_request;
    next_request = (next_request + frame_size(frame)) % requests_size;
    writer->sent_ns[writer->sent++ % MAX_IN_FLIGHT] = due_ns;
    push(&writes_ns, due_ns);
    if (!send_all(writer->socket, frame, frame_size(frame), 0)) {
        fail_system("send");
    }
}

/* Of Produce v7 or OffsetCommit v7, for one topic. */
static void take_write_response(Client *writer, uint8_t *frame) {
    bool is_commit = peek16(requests + 4) == API_OFFSET_COMMIT;
    uint8_t *cursor = frame + 4 + 4;  /* length, correlation id */
    take(&cursor, is_commit ? 8 : 4); /* a commit's throttle time, number of topics */
    skip_string(&cursor);
    for (int partitions = take32(&cursor); partitions > 0; partitions--) {
        take32(&cursor); /* index */
        require_success(is_commit ? "OffsetCommit" : "Produce", take16(&cursor));
        take(&cursor, is_commit ? 0 : 8 + 8 + 8); /* offset, append time, log start offset */
    }
    if (options.consumers == 0) {
        push(&latencies_ns, now_ns() - writer->sent_ns[writer->answered % MAX_IN_FLIGHT]);
    }
    writer->answered++;
    writes_answered++;
}

static void send_fetch(Client *client, int32_t max_wait_ms) {
    client->sent_ns[0] = now_ns();
    consumer_fetch(client->consumer, client->socket, max_wait_ms);
    fetches_in_flight++;
}

/* Beside a writer, each of whose requests adds one record to partition 0, the latency is that from end to end. */
static void count_batch(int64_t base_offset, int32_t records, int32_t bytes) {
    fetched_records += records;
    fetched_bytes += bytes;
    if (options.writers > 0) {
        long write = base_offset - subscription.first_offset;
        if (write >= writes_ns.count) {
            fail("a fetch has returned a record that this run did not write");
        }
        push(&latencies_ns, now_ns() - writes_ns.values[write]);
    }
}

static void take_fetch_response(Client *client, uint8_t *frame) {
    require_success("Fetch", consumer_take(client->consumer, frame, count_batch));
    if (options.writers == 0) {
        push(&latencies_ns, now_ns() - client->sent_ns[0]);
    }
    fetches_in_flight--;
}

/* A consumer's first fetch opens its session, and is no part of the run. */
static void connect_clients(int poll) {
    clients = zeroed(options.writers + options.consumers, sizeof *clients);
    for (long index = 0; index < options.writers + options.consumers; index++) {
        Client *client = &clients[index];
        client->socket = connect_to(options.port);
        watch(poll, client->socket, client);
        if (index >= options.writers) {
            client->consumer = consumer_new(&subscription);
            send_fetch(client, 0);
            take_fetch_response(client, await_frame(client->socket, &client->inbox));
        }
    }
    fetched_records = 0;
    fetched_bytes = 0;
    latencies_ns.count = 0;
}

static int64_t end_ns(void) {
    return began_ns + options.milliseconds * (SECOND_NS / 1000);
}

static bool is_time_up(void) {
    return now_ns() >= end_ns() || (options.writers > 0 && writes_ns.count >= options.max_requests);
}

/* Work that has begun must count. Only fetches that wait for records which never come are left behind. */
static bool is_drained(void) {
    if (options.writers == 0) {
        return fetches_in_flight == 0;
    }
    return writes_answered == writes_ns.count && fetched_records == writes_ns.count * options.consumers;
}

static void fill_window(Client *writer) {
    while (writer->sent - writer->answered < options.in_flight && !is_time_up()) {
        send_write(writer, now_ns());
    }
}

/* An open loop: latency counts from when a write was due, also if it had to wait. Returns when to call it again. */
static int64_t send_due_writes(void) {
    while (!is_time_up()) {
        int64_t due_ns = began_ns + writes_ns.count * SECOND_NS / options.per_second;
        Client *writer = &clients[writes_ns.count % options.writers];
        if (due_ns > now_ns()) {
            return due_ns < end_ns() ? due_ns : end_ns();
        }
        if (writer->sent - writer->answered == options.in_flight) {
            break;
        }
        send_write(writer, due_ns);
    }
    return end_ns();
}

static void serve(Client *client) {
    if (!receive(client->socket, &client->inbox)) {
        fail("the server has closed a connection");
    }
    uint8_t *frame;
    while ((frame = next_frame(&client->inbox))) {
        if (!client->consumer) {
            take_write_response(client, frame);
            continue;
        }
        take_fetch_response(client, frame);
        if (options.writers > 0 || !is_time_up()) {
            send_fetch(client, MAX_WAIT_MS);
        }
    }
    if (!client->consumer && options.per_second == 0) {
        fill_window(client);
    }
}

static void run(int poll) {
    began_ns = now_ns();
    for (long index = options.writers + options.consumers - 1; index >= 0; index--) {
        if (clients[index].consumer) {
            send_fetch(&clients[index], MAX_WAIT_MS);
        } else if (options.per_second == 0) {
            fill_window(&clients[index]);
        }
    }
    for (;;) {
        int64_t wake_ns = options.per_second > 0 ? send_due_writes() : end_ns();
        if (is_time_up()) {
            if (is_drained()) {
                return;
            }
            wake_ns = end_ns() + PATIENCE_NS;
            if (now_ns() > wake_ns) {
                fail("responses or records are still missing a minute after the run");
            }
        }
        int64_t pause_ns = wake_ns - now_ns();
        pause_ns = pause_ns > 0 ? pause_ns : 0;
        struct timespec pause = {.tv_sec = pause_ns / SECOND_NS, .tv_nsec = pause_ns % SECOND_NS};
        struct epoll_event events[MAX_EVENTS];
        int count = epoll_pwait2(poll, events, MAX_EVENTS, &pause, NULL);
        if (count < 0) {
            fail_system("epoll_pwait2");
        }
        for (int index = 0; index < count; index++) {
            serve(events[index].data.ptr);
        }
    }
}

static int ascending(const void *left, const void *right) {
    int64_t first = *(const int64_t *)left;
    int64_t second = *(const int64_t *)right;
    return (first > second) - (first < second);
}

static void report(void) {
    double seconds = (double)(now_ns() - began_ns) / SECOND_NS;
    if (latencies_ns.count == 0) {
        fail("the run was too short for a single request");
    }
    qsort(latencies_ns.values, latencies_ns.count, sizeof *latencies_ns.values, ascending);
    long sessions = 0;
    for (long index = options.writers; index < options.writers + options.consumers; index++) {
        sessions += clients[index].consumer->session_id != 0;
    }
    printf("{\"seconds\": %f, \"writes\": %ld, ", seconds, writes_answered);
    printf("\"fetched_bytes\": %ld, \"sessions\": %ld, ", fetched_bytes, sessions);
    printf("\"p50_ms\": %f, ", latencies_ns.values[latencies_ns.count / 2] / 1e6);
    printf("\"p99_ms\": %f}\n", latencies_ns.values[latencies_ns.count * 99 / 100] / 1e6);
}

/* On a connection of its own, because a consumer's may still wait for records. */
static void end_sessions(void) {
    int socket = connect_to(options.port);
    Inbox inbox = {0};
    for (long index = options.writers; index < options.writers + options.consumers; index++) {
        if (clients[index].consumer->session_id != 0) {
            consumer_end_session(clients[index].consumer, socket);
            await_frame(socket, &inbox);
        }
    }
}

int main(int argc, char **argv) {
    for (int index = 1; index < argc; index++) {
        parse(argv[index]);
    }
    if (options.in_flight > MAX_IN_FLIGHT || (options.writers > 0 && requests_size == 0)) {
        fail("writers need requests, and at most MAX_IN_FLIGHT of them in flight");
    }
    setlinebuf(stdout);
    int poll = epoll_create1(0);
    connect_clients(poll);
    puts("ready");
    if (getchar() == EOF) {
        return 1;
    }
    run(poll);
    report();
    getchar();
    end_sessions();
}
