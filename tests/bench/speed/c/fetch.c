#include "fetch.h"

#include <sys/socket.h>

#include "net.h"
#include "wire.h"

/* What precedes the records of a partition in a response. */
enum { PARTITION_HEADER = 42 };

typedef struct {
    int partition;
    Range range;
} Found;

void fetch_update(Fetch *fetch, int32_t correlation_id, uint8_t *body) {
    fetch->correlation_id = correlation_id;
    take32(&body); /* replica id */
    fetch->may_wait = take32(&body) > 0;
    take(&body, 4 + 4 + 1 + 4); /* min bytes, max bytes, isolation level, session id */
    int32_t session_epoch = take32(&body);
    fetch->session_id = session_epoch >= 0 ? 1 : 0;
    if (take32(&body) == 0) {
        return;
    }
    fetch->topic = take_topic(&body);
    for (int left = take32(&body); left > 0; left--) {
        int partition = take_partition(&body);
        take32(&body); /* leader epoch */
        fetch->offsets[partition] = take64(&body);
        take64(&body); /* log start offset */
        fetch->max_partition_bytes = take32(&body);
        if (partition >= fetch->partitions) {
            fetch->partitions = partition + 1;
        }
    }
}

static void put_partition_header(uint8_t **cursor, const Log *log, const Found *found) {
    put32(cursor, found->partition);
    put16(cursor, 0); /* error */
    put64(cursor, log_high_watermark(log));
    put64(cursor, log_high_watermark(log)); /* last stable offset */
    put64(cursor, 0);                       /* log start offset */
    put32(cursor, -1);                      /* aborted transactions */
    put32(cursor, -1);                      /* preferred replica */
    put32(cursor, found->range.size);
}

static void respond(const Fetch *fetch, int socket, const Found *found, int count, size_t record_bytes) {
    static uint8_t response[1024 + MAX_PARTITIONS * (PARTITION_HEADER + SMALL_BYTES)];
    uint8_t *cursor = response + 4;
    put32(&cursor, fetch->correlation_id);
    put32(&cursor, 0); /* throttle time */
    put16(&cursor, 0); /* error */
    put32(&cursor, fetch->session_id);
    put32(&cursor, count > 0); /* topics */
    if (count > 0) {
        put_string(&cursor, fetch->topic->name);
        put32(&cursor, count);
    }
    seal_frame(response, cursor, count * PARTITION_HEADER + record_bytes);
    for (int index = 0; index < count; index++) {
        const Log *log = &fetch->topic->logs[found[index].partition];
        Range range = found[index].range;
        put_partition_header(&cursor, log, &found[index]);
        if (range.size <= SMALL_BYTES) {
            log_copy(log, range, take(&cursor, range.size));
        } else {
            send_all(socket, response, cursor - response, MSG_MORE);
            cursor = response;
            log_send(log, range, socket);
        }
    }
    send_all(socket, response, cursor - response, 0);
}

bool fetch_answer(const Fetch *fetch, int socket) {
    static Found found[MAX_PARTITIONS];
    int count = 0;
    size_t record_bytes = 0;
    for (int partition = 0; partition < fetch->partitions; partition++) {
        const Log *log = &fetch->topic->logs[partition];
        if (fetch->offsets[partition] < log_high_watermark(log)) {
            Range range = log_range(log, fetch->offsets[partition], fetch->max_partition_bytes);
            found[count++] = (Found){partition, range};
            record_bytes += range.size;
        }
    }
    if (count == 0 && fetch->may_wait) {
        return false;
    }
    respond(fetch, socket, found, count, record_bytes);
    return true;
}
