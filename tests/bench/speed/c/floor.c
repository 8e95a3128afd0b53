/* The floor: the system calls that no broker can avoid, on one thread.
 *
 *     floor leader|follower PORT [FOLLOWER_PORT]...
 *
 * For Produce v7 with one batch, the leader checks the checksum, writes the batch, and passes the request on. A follower
 * does the same, and acknowledges with one byte. The leader responds when all have. What a turn of the loop has for one
 * socket goes out in one send. For Fetch see fetch.h.
 *
 * It is a yardstick for load.c, whose requests it trusts. It does not look into records, and has no index files,
 * metadata, timers or recovery.
 */
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "crc32c.h"
#include "fetch.h"
#include "log.h"
#include "net.h"
#include "wire.h"

enum {
    MAX_FOLLOWERS = 8,
    MAX_IN_FLIGHT = 1 << 16,
    MAX_EVENTS = 256,
    /* A larger request is passed on at once, which saves its copy. */
    MAX_QUEUED_REQUEST = 64 * 1024,
};

/* Never freed, because a list or a write in flight may still point to it. */
typedef struct Connection {
    /* -1 when it is closed. */
    int socket;
    Inbox inbox;
    uint8_t *outbox;
    size_t outbox_size;
    size_t outbox_capacity;
    struct Connection *next_to_flush;
    /* Of a consumer. */
    Fetch *fetch;
    struct Connection *next_waiting;
    /* Of the leader's connection to a follower. */
    bool is_to_follower;
    long acknowledged;
} Connection;

/* A write that waits for the followers. */
typedef struct {
    Connection *producer;
    int32_t correlation_id;
    Topic *topic;
    int partition;
    int64_t offset;
} Write;

static bool is_leader;
static Connection *followers[MAX_FOLLOWERS];
static int follower_count;
/* A ring, indexed by the number of the write. */
static Write in_flight[MAX_IN_FLIGHT];
static long written;
static long committed;
static Connection *to_flush;
static Connection *waiting;

static void queue(Connection *connection, const void *bytes, size_t size) {
    if (connection->outbox_size == 0) {
        connection->next_to_flush = to_flush;
        to_flush = connection;
    }
    if (connection->outbox_size + size > connection->outbox_capacity) {
        connection->outbox_capacity = 2 * (connection->outbox_size + size);
        connection->outbox = resized(connection->outbox, connection->outbox_capacity);
    }
    memcpy(connection->outbox + connection->outbox_size, bytes, size);
    connection->outbox_size += size;
}

static void flush(void) {
    for (; to_flush; to_flush = to_flush->next_to_flush) {
        send_all(to_flush->socket, to_flush->outbox, to_flush->outbox_size, 0);
        to_flush->outbox_size = 0;
    }
}

static void replicate(const uint8_t *frame) {
    size_t size = frame_size(frame);
    for (int index = 0; index < follower_count; index++) {
        if (size <= MAX_QUEUED_REQUEST) {
            queue(followers[index], frame, size);
        } else {
            flush();
            send_all(followers[index]->socket, frame, size, 0);
        }
    }
}

static void produce(Connection *connection, const uint8_t *frame, int32_t correlation_id, uint8_t *body) {
    skip_string(&body);     /* transactional id */
    take(&body, 2 + 4 + 4); /* acks, timeout, number of topics */
    Topic *topic = take_topic(&body);
    if (take32(&body) != 1) {
        fail("a Produce request must have one partition");
    }
    int partition = take_partition(&body);
    size_t size = take32(&body);
    int64_t offset = log_append(topic, partition, body, size);
    if (!is_leader) {
        queue(connection, "+", 1);
        return;
    }
    if (written - committed == MAX_IN_FLIGHT) {
        fail("more writes are in flight than MAX_IN_FLIGHT");
    }
    in_flight[written++ % MAX_IN_FLIGHT] = (Write){connection, correlation_id, topic, partition, offset};
    replicate(frame);
}

static void acknowledge(const Write *write) {
    uint8_t response[512];
    uint8_t *cursor = response + 4;
    put32(&cursor, write->correlation_id);
    put32(&cursor, 1); /* topics */
    put_string(&cursor, write->topic->name);
    put32(&cursor, 1); /* partitions */
    put32(&cursor, write->partition);
    put16(&cursor, 0); /* error */
    put64(&cursor, write->offset);
    put64(&cursor, -1); /* append time */
    put64(&cursor, 0);  /* log start offset */
    put32(&cursor, 0);  /* throttle time */
    seal_frame(response, cursor, 0);
    queue(write->producer, response, cursor - response);
}

/* Whether any write has become committed. */
static bool commit(void) {
    long everywhere = written;
    for (int index = 0; index < follower_count; index++) {
        if (followers[index]->acknowledged < everywhere) {
            everywhere = followers[index]->acknowledged;
        }
    }
    bool has_advanced = committed < everywhere;
    for (; committed < everywhere; committed++) {
        const Write *write = &in_flight[committed % MAX_IN_FLIGHT];
        write->topic->logs[write->partition].committed++;
        acknowledge(write);
    }
    return has_advanced;
}

static void answer_or_wait(Connection *consumer) {
    if (consumer->socket >= 0 && !fetch_answer(consumer->fetch, consumer->socket)) {
        consumer->next_waiting = waiting;
        waiting = consumer;
    }
}

static void wake_consumers(void) {
    Connection *next = waiting;
    waiting = NULL;
    while (next) {
        Connection *consumer = next;
        next = consumer->next_waiting;
        answer_or_wait(consumer);
    }
}

static void handle(Connection *connection, uint8_t *frame) {
    uint8_t *cursor = frame + 4;
    int16_t api_key = take16(&cursor);
    take16(&cursor); /* version */
    int32_t correlation_id = take32(&cursor);
    skip_string(&cursor); /* client id */
    if (api_key == API_PRODUCE) {
        produce(connection, frame, correlation_id, cursor);
    } else if (api_key == API_FETCH) {
        if (!connection->fetch) {
            connection->fetch = zeroed(1, sizeof *connection->fetch);
        }
        fetch_update(connection->fetch, correlation_id, cursor);
        answer_or_wait(connection);
    } else {
        fail("the floor serves only Produce and Fetch");
    }
}

static void read_requests(Connection *connection) {
    if (!receive(connection->socket, &connection->inbox)) {
        close(connection->socket);
        connection->socket = -1;
        free(connection->inbox.bytes);
        free(connection->fetch);
        return;
    }
    uint8_t *frame;
    while ((frame = next_frame(&connection->inbox))) {
        handle(connection, frame);
    }
}

static void read_acknowledgements(Connection *follower) {
    static uint8_t bytes[MAX_IN_FLIGHT];
    ssize_t count = recv(follower->socket, bytes, sizeof bytes, 0);
    if (count <= 0) {
        fail("a follower is gone");
    }
    follower->acknowledged += count;
}

static Connection *adopt(int poll, int socket) {
    Connection *connection = zeroed(1, sizeof *connection);
    connection->socket = socket;
    watch(poll, socket, connection);
    return connection;
}

int main(int argc, char **argv) {
    if (argc < 3 || argc > 3 + MAX_FOLLOWERS) {
        fail("usage: floor leader|follower PORT [FOLLOWER_PORT]...");
    }
    /* sendfile has no MSG_NOSIGNAL. */
    signal(SIGPIPE, SIG_IGN);
    crc32c_prepare();
    is_leader = strcmp(argv[1], "leader") == 0;
    int poll = epoll_create1(0);
    for (int index = 3; index < argc; index++) {
        Connection *follower = adopt(poll, connect_to(atoi(argv[index])));
        follower->is_to_follower = true;
        followers[follower_count++] = follower;
    }
    int listener = listen_on(atoi(argv[2]));
    watch(poll, listener, NULL);
    for (;;) {
        struct epoll_event events[MAX_EVENTS];
        int count = epoll_wait(poll, events, MAX_EVENTS, -1);
        for (int index = 0; index < count; index++) {
            Connection *connection = events[index].data.ptr;
            if (!connection) {
                adopt(poll, accept_from(listener));
            } else if (connection->is_to_follower) {
                read_acknowledgements(connection);
            } else {
                read_requests(connection);
            }
        }
        bool has_advanced = commit();
        flush();
        if (has_advanced) {
            wake_consumers();
        }
    }
}
