#include "log.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "crc32c.h"
#include "net.h"
#include "wire.h"

/* The newest comes first, because it is the one in use. */
static Topic *topics;

Topic *take_topic(uint8_t **cursor) {
    size_t length = take16(cursor);
    const char *name = (const char *)take(cursor, length);
    for (Topic *topic = topics; topic; topic = topic->next) {
        if (strncmp(topic->name, name, length) == 0 && topic->name[length] == '\0') {
            return topic;
        }
    }
    Topic *topic = zeroed(1, sizeof *topic);
    topic->name = strndup(name, length);
    topic->next = topics;
    topics = topic;
    return topic;
}

int take_partition(uint8_t **cursor) {
    int partition = take32(cursor);
    if (partition < 0 || partition >= MAX_PARTITIONS) {
        fail("a topic has more partitions than MAX_PARTITIONS");
    }
    return partition;
}

static void create(Log *log, const char *topic, int partition) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s-%d.log", topic, partition);
    log->file = open(path, O_RDWR | O_CREAT | O_EXCL, 0644);
    if (log->file < 0) {
        fail_system(path);
    }
    log->capacity = 64;
    log->offsets = zeroed(log->capacity, sizeof *log->offsets);
    log->positions = zeroed(log->capacity, sizeof *log->positions);
    log->newest = zeroed(1, SMALL_BYTES);
}

int64_t log_append(Topic *topic, int partition, uint8_t *batch, size_t size) {
    Log *log = &topic->logs[partition];
    if (log->capacity == 0) {
        create(log, topic->name, partition);
    }
    if (log->batches + 1 == log->capacity) {
        log->capacity *= 2;
        log->offsets = resized(log->offsets, log->capacity * sizeof *log->offsets);
        log->positions = resized(log->positions, log->capacity * sizeof *log->positions);
    }
    if (crc32c(batch + BATCH_ATTRIBUTES, size - BATCH_ATTRIBUTES) != (uint32_t)peek32(batch + BATCH_CRC)) {
        fail("a batch has a wrong checksum");
    }
    int64_t offset = log->offsets[log->batches];
    int64_t position = log->positions[log->batches];
    uint8_t *base_offset = batch;
    put64(&base_offset, offset);
    if (pwrite(log->file, batch, size, position) != (ssize_t)size) {
        fail_system("pwrite");
    }
    log->batches++;
    log->offsets[log->batches] = offset + peek32(batch + BATCH_RECORD_COUNT);
    log->positions[log->batches] = position + size;
    if (size <= SMALL_BYTES) {
        memcpy(log->newest, batch, size);
    }
    return offset;
}

/* The last index from `low` to `high` whose value is at most `limit`, or `low`. */
static long last_within(const int64_t *values, long low, long high, int64_t limit) {
    if (values[high] <= limit) {
        return high;
    }
    while (low < high) {
        long middle = high - (high - low) / 2;
        if (values[middle] <= limit) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    return low;
}

Range log_range(const Log *log, int64_t offset, int32_t max_bytes) {
    long first = last_within(log->offsets, 0, log->committed - 1, offset);
    int64_t position = log->positions[first];
    long end = last_within(log->positions, first + 1, log->committed, position + max_bytes);
    return (Range){.position = position, .size = log->positions[end] - position, .is_newest = first == log->batches - 1};
}

void log_copy(const Log *log, Range range, uint8_t *to) {
    if (range.is_newest) {
        memcpy(to, log->newest, range.size);
    } else if (pread(log->file, to, range.size, range.position) != range.size) {
        fail_system("pread");
    }
}

void log_send(const Log *log, Range range, int socket) {
    off_t position = range.position;
    off_t end = range.position + range.size;
    while (position < end) {
        if (sendfile(socket, log->file, &position, end - position) <= 0) {
            return;
        }
    }
}
