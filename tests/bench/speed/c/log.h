/* The floor's logs: a file for each partition, and its index in memory. A topic exists as soon as a request names it. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    MAX_PARTITIONS = 1024,
    /* Up to this size a copy is cheaper than sendfile. */
    SMALL_BYTES = 8192,
};

typedef struct {
    int file;
    long batches;
    /* The number of batches that all followers have. */
    long committed;
    long capacity;
    /* Where each batch begins, and after them where the next one will. */
    int64_t *offsets;
    int64_t *positions;
    /* The last batch, if it is small. */
    uint8_t *newest;
} Log;

typedef struct Topic {
    struct Topic *next;
    char *name;
    Log logs[MAX_PARTITIONS];
} Topic;

/* Whole batches of a log. */
typedef struct {
    int64_t position;
    int64_t size;
    bool is_newest;
} Range;

/* Reads a topic's name from a request. */
Topic *take_topic(uint8_t **cursor);

/* Reads a partition's index from a request. */
int take_partition(uint8_t **cursor);

/* Checks the batch, gives it its offset, and writes it to a file in the working directory. Returns the offset. */
int64_t log_append(Topic *topic, int partition, uint8_t *batch, size_t size);

static inline int64_t log_high_watermark(const Log *log) {
    return log->committed ? log->offsets[log->committed] : 0;
}

/* From an offset below the high watermark: at least one batch, and otherwise at most `max_bytes`. */
Range log_range(const Log *log, int64_t offset, int32_t max_bytes);

void log_copy(const Log *log, Range range, uint8_t *to);
void log_send(const Log *log, Range range, int socket);
