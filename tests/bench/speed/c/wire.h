/* The big-endian fields of Kafka's protocol. A cursor is a pointer that each function moves past its field. */
#pragma once

#include <endian.h>
#include <stdint.h>
#include <string.h>

enum { API_PRODUCE = 0, API_FETCH = 1, API_OFFSET_COMMIT = 8 };

/* Positions in a record batch. Its length counts from BATCH_PREFIX, and its checksum from BATCH_ATTRIBUTES. */
enum {
    BATCH_LENGTH = 8,
    BATCH_PREFIX = 12,
    BATCH_CRC = 17,
    BATCH_ATTRIBUTES = 21,
    BATCH_RECORD_COUNT = 57,
    BATCH_HEADER = 61,
};

static inline int16_t peek16(const uint8_t *at) {
    uint16_t value;
    memcpy(&value, at, sizeof value);
    return be16toh(value);
}

static inline int32_t peek32(const uint8_t *at) {
    uint32_t value;
    memcpy(&value, at, sizeof value);
    return be32toh(value);
}

static inline int64_t peek64(const uint8_t *at) {
    uint64_t value;
    memcpy(&value, at, sizeof value);
    return be64toh(value);
}

static inline uint8_t *take(uint8_t **cursor, size_t size) {
    *cursor += size;
    return *cursor - size;
}

static inline int16_t take16(uint8_t **cursor) {
    return peek16(take(cursor, 2));
}

static inline int32_t take32(uint8_t **cursor) {
    return peek32(take(cursor, 4));
}

static inline int64_t take64(uint8_t **cursor) {
    return peek64(take(cursor, 8));
}

static inline void skip_string(uint8_t **cursor) {
    int16_t length = take16(cursor);
    take(cursor, length > 0 ? length : 0);
}

static inline void put(uint8_t **cursor, const void *bytes, size_t size) {
    memcpy(take(cursor, size), bytes, size);
}

static inline void put8(uint8_t **cursor, int8_t value) {
    put(cursor, &value, sizeof value);
}

static inline void put16(uint8_t **cursor, int16_t value) {
    uint16_t swapped = htobe16(value);
    put(cursor, &swapped, sizeof swapped);
}

static inline void put32(uint8_t **cursor, int32_t value) {
    uint32_t swapped = htobe32(value);
    put(cursor, &swapped, sizeof swapped);
}

static inline void put64(uint8_t **cursor, int64_t value) {
    uint64_t swapped = htobe64(value);
    put(cursor, &swapped, sizeof swapped);
}

static inline void put_string(uint8_t **cursor, const char *text) {
    put16(cursor, strlen(text));
    put(cursor, text, strlen(text));
}

/* With the field that holds its length. */
static inline size_t frame_size(const uint8_t *frame) {
    return 4 + (size_t)peek32(frame);
}

/* Fills in the length of a frame that is followed by `more` bytes from elsewhere. */
static inline void seal_frame(uint8_t *frame, const uint8_t *end, size_t more) {
    put32(&frame, end - frame - 4 + more);
}
