#include "consumer.h"

#include "net.h"
#include "wire.h"

enum { FETCH_SESSION_ID_NOT_FOUND = 70, INVALID_FETCH_SESSION_EPOCH = 71 };
enum { EPOCH_OPENS_SESSION = 0, EPOCH_WITHOUT_SESSION = -1 };
/* The defaults of Java's consumer. */
enum { MAX_BYTES = 50 << 20, MAX_PARTITION_BYTES = 1 << 20 };
enum { MAX_PARTITIONS = 10000, BYTES_PER_PARTITION = 28 };

static uint8_t request[1024 + MAX_PARTITIONS * BYTES_PER_PARTITION];

Consumer *consumer_new(const Subscription *subscription) {
    if (subscription->partitions < 1 || subscription->partitions > MAX_PARTITIONS) {
        fail("consumers need from 1 to MAX_PARTITIONS partitions");
    }
    Consumer *consumer = zeroed(1, sizeof *consumer);
    consumer->subscription = subscription;
    consumer->offsets = zeroed(subscription->partitions, sizeof *consumer->offsets);
    consumer->moved = zeroed(subscription->partitions, sizeof *consumer->moved);
    consumer->offsets[0] = subscription->first_offset;
    return consumer;
}

/* Writes all that precedes the topics. */
static uint8_t *begin_request(int32_t max_wait_ms, int32_t session_id, int32_t session_epoch) {
    uint8_t *cursor = request + 4;
    put16(&cursor, API_FETCH);
    put16(&cursor, 11); /* version */
    put32(&cursor, 1);  /* correlation id */
    put_string(&cursor, "speed");
    put32(&cursor, -1); /* replica id */
    put32(&cursor, max_wait_ms);
    put32(&cursor, 1); /* min bytes */
    put32(&cursor, MAX_BYTES);
    put8(&cursor, 0); /* read uncommitted */
    put32(&cursor, session_id);
    put32(&cursor, session_epoch);
    return cursor;
}

static void send_request(uint8_t *cursor, int socket) {
    put32(&cursor, 0);       /* forgotten topics */
    put_string(&cursor, ""); /* rack */
    seal_frame(request, cursor, 0);
    if (!send_all(socket, request, cursor - request, 0)) {
        fail_system("send");
    }
}

void consumer_fetch(Consumer *consumer, int socket, int32_t max_wait_ms) {
    const Subscription *subscription = consumer->subscription;
    bool is_incremental = consumer->session_id != 0;
    if (is_incremental) {
        consumer->session_epoch++;
    } else {
        consumer->session_epoch = subscription->wants_session ? EPOCH_OPENS_SESSION : EPOCH_WITHOUT_SESSION;
    }
    uint8_t *cursor = begin_request(max_wait_ms, consumer->session_id, consumer->session_epoch);
    int count = is_incremental ? consumer->moved_count : subscription->partitions;
    put32(&cursor, count > 0); /* topics */
    if (count > 0) {
        put_string(&cursor, subscription->topic);
        put32(&cursor, count);
    }
    for (int index = 0; index < count; index++) {
        int partition = is_incremental ? consumer->moved[index] : index;
        put32(&cursor, partition);
        put32(&cursor, -1); /* leader epoch */
        put64(&cursor, consumer->offsets[partition]);
        put64(&cursor, -1); /* log start offset */
        put32(&cursor, MAX_PARTITION_BYTES);
    }
    consumer->moved_count = 0;
    send_request(cursor, socket);
}

void consumer_end_session(const Consumer *consumer, int socket) {
    uint8_t *cursor = begin_request(0, consumer->session_id, EPOCH_WITHOUT_SESSION);
    put32(&cursor, 0); /* topics */
    send_request(cursor, socket);
}

/* Returns the offset after the whole batches. The last one may be cut off. */
static int64_t take_batches(const uint8_t *batch, int32_t size, int64_t offset, OnBatch *on_batch) {
    while (size >= BATCH_HEADER) {
        int32_t bytes = BATCH_PREFIX + peek32(batch + BATCH_LENGTH);
        if (bytes > size) {
            break;
        }
        if (peek64(batch) != offset) {
            fail("a fetch has returned another batch than the next one");
        }
        int32_t records = peek32(batch + BATCH_RECORD_COUNT);
        on_batch(offset, records, bytes);
        offset += records;
        batch += bytes;
        size -= bytes;
    }
    return offset;
}

static int16_t take_partition(Consumer *consumer, uint8_t **cursor, OnBatch *on_batch) {
    int partition = take32(cursor);
    int16_t error = take16(cursor);
    int64_t high_watermark = take64(cursor);
    take(cursor, 8 + 8); /* last stable offset, log start offset */
    int32_t aborted = take32(cursor);
    take(cursor, aborted > 0 ? 16 * aborted : 0);
    take32(cursor); /* preferred replica */
    int32_t size = take32(cursor);
    if (size <= 0) {
        return error;
    }
    int64_t offset = take_batches(take(cursor, size), size, consumer->offsets[partition], on_batch);
    if (consumer->subscription->replays && offset >= high_watermark) {
        offset = 0;
    }
    if (offset != consumer->offsets[partition]) {
        consumer->offsets[partition] = offset;
        consumer->moved[consumer->moved_count++] = partition;
    }
    return error;
}

int16_t consumer_take(Consumer *consumer, uint8_t *response, OnBatch *on_batch) {
    uint8_t *cursor = response + 4 + 4 + 4; /* length, correlation id, throttle time */
    int16_t error = take16(&cursor);
    consumer->session_id = take32(&cursor);
    if (error == FETCH_SESSION_ID_NOT_FOUND || error == INVALID_FETCH_SESSION_EPOCH) {
        /* A broker may evict a session at any time. */
        consumer->session_id = 0;
        return 0;
    }
    for (int topics = take32(&cursor); topics > 0; topics--) {
        skip_string(&cursor);
        for (int partitions = take32(&cursor); partitions > 0; partitions--) {
            int16_t partition_error = take_partition(consumer, &cursor, on_batch);
            error = error ? error : partition_error;
        }
    }
    return error;
}
