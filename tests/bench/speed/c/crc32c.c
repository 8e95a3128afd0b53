#include "crc32c.h"

#include <endian.h>
#include <string.h>

static const uint32_t POLYNOMIAL = 0x82F63B78;

/* slices[n][byte]: what the byte adds to the state if n more bytes follow it. */
static uint32_t slices[8][256];

static uint64_t word_at(const uint8_t *bytes) {
    uint64_t word;
    memcpy(&word, bytes, sizeof word);
    return le64toh(word);
}

static uint32_t after_byte(uint32_t state, uint8_t byte) {
    return slices[0][(state ^ byte) & 0xff] ^ (state >> 8);
}

static void prepare_slices(void) {
    for (int byte = 0; byte < 256; byte++) {
        uint32_t state = byte;
        for (int bit = 0; bit < 8; bit++) {
            state = (state >> 1) ^ (state & 1 ? POLYNOMIAL : 0);
        }
        slices[0][byte] = state;
    }
    for (int slice = 1; slice < 8; slice++) {
        for (int byte = 0; byte < 256; byte++) {
            slices[slice][byte] = after_byte(slices[slice - 1][byte], 0);
        }
    }
}

static uint32_t by_tables(uint32_t state, const uint8_t *bytes, size_t size) {
    for (; size >= 8; bytes += 8, size -= 8) {
        uint64_t word = word_at(bytes) ^ state;
        state = 0;
        for (int index = 0; index < 8; index++) {
            state ^= slices[7 - index][(word >> (8 * index)) & 0xff];
        }
    }
    for (size_t index = 0; index < size; index++) {
        state = after_byte(state, bytes[index]);
    }
    return state;
}

static uint32_t (*advance)(uint32_t state, const uint8_t *bytes, size_t size) = by_tables;

#if defined(__x86_64__) && !defined(PORTABLE_CRC)
#include <nmmintrin.h>

/* The instruction takes three cycles, and one can begin in each. So three lanes of this many bytes run side by side. */
enum { LANE = 1024 };

/* lane_shifts[n][byte]: what byte n of a state becomes after a lane of zeros. */
static uint32_t lane_shifts[4][256];

static uint32_t past_lane(uint32_t state) {
    uint32_t shifted = 0;
    for (int index = 0; index < 4; index++) {
        shifted ^= lane_shifts[index][(state >> (8 * index)) & 0xff];
    }
    return shifted;
}

__attribute__((target("sse4.2"))) static uint32_t by_instruction(uint32_t state, const uint8_t *bytes, size_t size) {
    for (; size >= 3 * LANE; bytes += 3 * LANE, size -= 3 * LANE) {
        uint64_t first = state;
        uint64_t second = 0;
        uint64_t third = 0;
        for (int at = 0; at < LANE; at += 8) {
            first = _mm_crc32_u64(first, word_at(bytes + at));
            second = _mm_crc32_u64(second, word_at(bytes + LANE + at));
            third = _mm_crc32_u64(third, word_at(bytes + 2 * LANE + at));
        }
        state = past_lane(past_lane(first) ^ second) ^ third;
    }
    for (; size >= 8; bytes += 8, size -= 8) {
        state = _mm_crc32_u64(state, word_at(bytes));
    }
    for (size_t index = 0; index < size; index++) {
        state = _mm_crc32_u8(state, bytes[index]);
    }
    return state;
}

static void prefer_instruction(void) {
    static const uint8_t zeros[LANE];
    if (!__builtin_cpu_supports("sse4.2")) {
        return;
    }
    for (int index = 0; index < 4; index++) {
        for (uint32_t byte = 0; byte < 256; byte++) {
            lane_shifts[index][byte] = by_tables(byte << (8 * index), zeros, LANE);
        }
    }
    advance = by_instruction;
}
#else
static void prefer_instruction(void) {
}
#endif

void crc32c_prepare(void) {
    prepare_slices();
    prefer_instruction();
}

uint32_t crc32c(const uint8_t *bytes, size_t size) {
    return ~advance(UINT32_MAX, bytes, size);
}
